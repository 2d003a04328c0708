/**
 * Lets a built release propose bytes that only claim to be a record, in the home `erin` of a fifth network. No command does that, so this
 * runs the release's modules, and switches their check off for one proposal.
 */
import { ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { brotliCompressSync } from 'node:zlib';
import { ReleasedValidator } from './validator.ts';

const PASSWORD = 'fixture password';
const RECORD = { kind: 'note', data: { text: 'Lunch is on Tuesday.' } };
const OPEN_MS = 20_000;

/** Writes the network's genesis document, and a period with a `proposal` line. */
export async function writeLiar(program: string, out: string, folder: string, ports: readonly number[]): Promise<void> {
  const erin = new ReleasedValidator(program, folder, 'erin', Date.now());
  erin.pq(`init --home erin --name erin --address 127.0.0.1:${ports[0]}`);
  erin.pq('genesis create erin/validator.json --chain notes --out erin/genesis.json');
  erin.addClient('desk', '--role propose,read --scope all');
  writeFileSync(join(folder, 'erin/config.yaml'), 'rules: {note: [{otherwise: approve}]}\n');
  await proposeGarbage(join(program, '../..'), join(folder, 'erin'), ports[0]!);
  try {
    await erin.start(ports);
    await erin.call('Propose', { record: RECORD, wait: '20s' });
    erin.pq('proof --home erin --since 2024-06-03 --out liar.jsonl');
  } finally {
    await erin.stop();
  }
  const period = readFileSync(join(folder, 'liar.jsonl'));
  ok(period.includes('"proposal":'), 'The period has no line with a proposal.');
  writeFileSync(join(out, 'liar-period.jsonl.br'), brotliCompressSync(period));
  cpSync(join(folder, 'erin/genesis.json'), join(out, 'liar-genesis.json'));
}

async function proposeGarbage(build: string, home: string, port: number): Promise<void> {
  const load = <Module>(path: string): Promise<Module> => import(join(build, `${path}.js`));
  const { recordProposal } = await load<typeof import('../../src/app/record-format.ts')>('app/record-format');
  const { Records } = await load<typeof import('../../src/app/records.ts')>('app/records');
  const { loadKernels } = await load<typeof import('../../src/kernels/load.ts')>('kernels/load');
  const { encodeProposal } =
    await load<typeof import('../../src/protocol/blocks/proposal.ts')>('protocol/blocks/proposal');
  const { ProposalService } = await load<typeof import('../../src/service/proposals.ts')>('service/proposals');
  const { Agent, startNode } = await load<typeof import('../../src/index.ts')>('index');

  const submit = mock.method(ProposalService.prototype, 'submitOwn');
  const node = await startNode({ agent: new Agent(), home, password: PASSWORD, listen: `127.0.0.1:${port}` });
  try {
    await node.propose(RECORD);
    const proposals = submit.mock.calls[0]!.this as InstanceType<typeof ProposalService>;
    const proposal = recordProposal(loadKernels(), RECORD, randomBytes(16), Date.now() + OPEN_MS, {});
    mock.method(Records.prototype, 'checkTx', () => ({ ok: true }), { times: 1 });
    await proposals.submit([encodeProposal({ ...proposal, body: Uint8Array.of(...proposal.body, 0x20) })]);
    await node.propose(RECORD);
  } finally {
    await node.stop();
    mock.restoreAll();
  }
}
