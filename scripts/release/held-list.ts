/** Lets a built release hold a list that has lost a tested entry, in the home `dave` of a fourth network. */
import { ok, throws } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ReleasedValidator } from './validator.ts';

const FILES = {
  'config.yaml': `lists: {blocked: home:blocked.txt}
rules: {payout: [{when: payee in blocked, verdict: veto}, {otherwise: approve}]}
tests: {payout: home:tests.csv}
`,
  'blocked.txt': 'P-1\nP-2\n',
  'tests.csv': 'payee,expect\nP-1,veto\nP-3,approve\n',
};

interface Held {
  readonly token: string;
  /** The id of a record that was decided while the list was held. */
  readonly id: string;
  /** Its answer to `Explain`. */
  readonly reasons: object;
}

export async function writeHeldList(program: string, folder: string, ports: readonly number[]): Promise<Held> {
  const dave = new ReleasedValidator(program, folder, 'dave');
  dave.pq(`init --home dave --name dave --address 127.0.0.1:${ports[0]}`);
  dave.pq('genesis create dave/validator.json --chain payouts --out dave/genesis.json');
  dave.addClient('desk', '--role propose,read,review --scope all');
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, 'dave', name), text);
  try {
    await dave.start(ports);
    writeFileSync(join(folder, 'dave/blocked.txt'), 'P-2\n');
    throws(() => dave.pq('model reload --home dave'));
    const record = { kind: 'payout', data: { payee: 'P-3' } };
    const { id } = await dave.call<{ id: string }>('Propose', { record, wait: '20s' });
    const reasons = await dave.call<object>('Explain', { id });
    ok(dave.pq('policy show --home dave --json').includes('"earlier"'), 'The list is not held.');
    return { token: dave.tokens.desk!, id, reasons };
  } finally {
    await dave.stop();
  }
}
