/** Lets a built release note a policy's folder and a flag, in the home `frank` of a sixth network. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ReleasedValidator } from './validator.ts';

const FLAGS = ['--rules', '{payout: [{when: amount > 100, verdict: reject}]}'];

interface Noted {
  readonly token: string;
  /** The flags that each later start needs. The note has the folder. */
  readonly flags: readonly string[];
}

export async function writePolicyNote(program: string, folder: string, ports: readonly number[]): Promise<Noted> {
  const frank = new ReleasedValidator(program, folder, 'frank');
  frank.pq(`init --home frank --name frank --address 127.0.0.1:${ports[0]}`);
  frank.pq('genesis create frank/validator.json --chain noted --out frank/genesis.json');
  frank.addClient('desk', '--role propose,read --scope all');
  mkdirSync(join(folder, 'frank/v1'));
  writeFileSync(join(folder, 'frank/v1/config.yaml'), 'rules: {payout: [{otherwise: approve}]}\n');
  try {
    await frank.start(ports, '--policy', 'frank/v1', ...FLAGS);
  } finally {
    await frank.stop();
  }
  return { token: frank.tokens.desk!, flags: FLAGS };
}
