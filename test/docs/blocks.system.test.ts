import { expect, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { readGuide } from './guides.ts';
import { freshClone, inBackground, openShell, stepsOf, stopping } from './transcript.ts';

const [GENERATE] = stepsOf(readGuide('blocks.md'));
const MODEL = 'examples/blocks/transactions.onnx';

async function shellWithBlocks() {
  const enter = openShell(freshClone());
  await enter(stepsOf(readGuide('tutorial.md'))[0].command);
  expect((await enter(GENERATE.command)).output).toContain('generated');
  return enter;
}

test('a rehearsal takes large records only with the limit of their network', async () => {
  const enter = await shellWithBlocks();
  const rehearse = `pq rehearse blocks.jsonl --member ${MODEL}`;
  expect(await enter(rehearse)).toEqual({ code: 2, output: expect.stringContaining('--max-record-bytes') });
  expect((await enter(`${rehearse} --max-record-bytes 200000`)).output).toMatch(/network +2 \(66.7 %\) +1 /);
});

test('pq node takes a limit for good, and pq propose learns it without a genesis document', async () => {
  const enter = await shellWithBlocks();
  const [port, api] = await freePorts(2);
  const node = `pq node --node 1 --validators 1 --port ${port} --api ${api} --model ${MODEL} --open-ms 10s --timeout-phase 5s`;
  await enter(inBackground(`./${node} --max-record-bytes 200000`, 'node'));
  await expect.poll(async () => (await enter('cat node.log')).output, { timeout: 120_000 }).toContain('listens at');
  expect((await enter(`pq propose blocks.jsonl --key number --api ${api}`)).output).toContain('2 APPROVED, 1 REJECTED');
  await enter(stopping('node'));
  const raised = await enter(`${node} --max-record-bytes 300000 --home .pq/devnet-of-*-records-200000/node-1`);
  expect(raised.output).toContain('takes records of 200000 bytes');
});
