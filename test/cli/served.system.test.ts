import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { Agent } from '../../src/index.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { loans, SAMPLE, sampleText, scoreOf, startServer, writeModel } from '../agent/served/server.ts';
import { PATIENCE, Running } from './running.ts';

const ENVIRONMENT = { PQ_PASSWORD: 'correct horse', PQ_OPEN_API: 'true', PQ_MODEL_KEY: 'secret-key' };

async function setUp() {
  const server = await startServer();
  const folder = dirname(writeModel({ url: server.url, keyVariable: 'PQ_MODEL_KEY' }));
  const start = (line) => new Running(line.split(' '), folder, undefined, ENVIRONMENT);
  const pq = async (line) => {
    const running = start(line);
    return { code: await running.code(), output: running.output };
  };
  return { server, folder, start, pq };
}

test(
  'pq model and pq rehearse work with a served model, and name a server that fails its sample',
  PATIENCE,
  async () => {
    const { server, folder, pq } = await setUp();
    const rows = loans(200).map((row, i) => ({ ...row, label: Number(scoreOf(row) > (i % 7) / 7 + 0.05) }));
    writeFileSync(join(folder, 'loans.csv'), sampleText(rows));
    writeFileSync(join(folder, 'odd.csv'), 'amount,purpose\n900,car\n900,yacht\n');
    const [check, score, odd, calibrate, rehearse] = await Promise.all(
      [
        'model check loans.json',
        'model score loans.json loans.csv --expect python_p',
        'model score loans.json odd.csv',
        'model calibrate loans.json loans.csv',
        'rehearse loans.csv --member loans.json --member loans.json --member loans.json --member loans.json',
      ].map(pq),
    );
    expect(check).toEqual({ code: 0, output: expect.stringMatching(/^(?!.*example).*scores of 24 rows agree/s) });
    expect(score).toEqual({ code: 0, output: expect.stringContaining('All scores agree') });
    expect(odd.output).toMatch(/APPROVE\n3,,ABSTAIN\n.*no number, first in line 3\n.*answered 400/s);
    expect(calibrate.output).toMatch(/"method":"platt".*Put it into loans.json\.\n/s);
    expect(rehearse.output).toContain('These 4 members err together, and count as 1.0 independent ones.');

    server.score = (row) => Math.round(scoreOf(row));
    for (const result of await Promise.all(['model check loans.json', 'model score loans.json loans.csv'].map(pq)))
      expect(result).toEqual({
        code: 1,
        output: expect.stringMatching(/^error MODEL_SAMPLE: .* of the sample.*not labels/),
      });
  },
);

test('a validator starts without its server, and follows a deployment by a reload', PATIENCE, async () => {
  const { server, folder, start, pq } = await setUp();
  const [port, api] = await freePorts(2);
  const propose = async (amount) => {
    const body = JSON.stringify({ record: { kind: 'loan', data: { amount, purpose: 'car' } }, wait: '30s' });
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`http://127.0.0.1:${api}/pq.v1.Decisions/Propose`, { method: 'POST', headers, body })).json();
  };
  await pq(`init --home a --name a --address 127.0.0.1:${port}`);
  await pq('genesis create --chain served a/validator.json');
  mkdirSync(join(folder, 'a/models'), { recursive: true });
  for (const name of ['loans.json', 'loans.json.sample.csv'])
    copyFileSync(join(folder, name), join(folder, 'a/models', name));
  writeFileSync(join(folder, 'a/config.yaml'), `api: ${api}\nmodels: [a/models/loans.json]\n`);
  await server.stop();
  const node = start('start --home a --genesis genesis.json');
  onTestFinished(() => node.stop());
  await node.says(/STARTED/);
  await node.says(/cannot be reached/);
  expect((await propose(900)).decision).toBe('EXPIRED');

  const config = (more) =>
    writeFileSync(join(folder, 'a/config.yaml'), `api: ${api}\nmodels: [a/models/loans.json]\n${more}`);
  config('rules: {loan: [{when: amount == 901, verdict: reject}]}');
  expect((await pq('model reload --home a')).output).toMatch(/All changes are in force.*cannot be reached/s);
  expect((await propose(901)).decision).toBe('REJECTED');

  await server.resume();
  await expect.poll(async () => (await propose(900)).decision, { timeout: 60_000 }).toBe('APPROVED');
  const rejected = await propose(24_000);
  expect((await pq(`explain ${rejected.id} --home a`)).output).toMatch(/^REJECT: [\s\S]*amount +24000 .* reject\n/);

  server.score = (row) => scoreOf(row) / 2;
  expect((await propose(900)).decision).toBe('EXPIRED');
  expect((await pq('model reload --home a')).output).toMatch(/MODEL_KEPT.*of the sample/s);
  const sample = sampleText(SAMPLE, server.score);
  writeFileSync(join(folder, 'a/models/loans.json.sample.csv'), sample);
  expect(await pq('model reload --home a')).toMatchObject({ code: 0 });
  expect((await propose(900)).decision).toBe('APPROVED');

  expect(await pq('backup --home a --out copy')).toMatchObject({ code: 0 });
  expect(existsSync(join(folder, 'copy/models/loans.json'))).toBe(true);
  expect(readFileSync(join(folder, 'copy/models/loans.json.sample.csv'), 'utf8')).toBe(sample);
  expect(server.calls.at(-1).headers.authorization).toBe('Bearer secret-key');
  expect(node.output).not.toContain('secret-key');
});

test('in a masked kind, a server gets only open fields', PATIENCE, async () => {
  const server = await startServer();
  const kind = 'masked.loan';
  const start = async (input) => {
    const sample = sampleText(SAMPLE.map((row) => ({ ...row, customer: 'somebody' })));
    const file = writeModel({ url: server.url, kind, input }, sample);
    const properties = { amount: { type: 'number' }, purpose: { type: 'string' }, customer: { type: 'string' } };
    writeFileSync(`${file}.schema`, JSON.stringify({ type: 'object', properties, additionalProperties: false }));
    const agent = new Agent();
    await agent.loadModel(file);
    await agent.warmUp();
    const masks = { [kind]: { open: ['amount', 'purpose'], own: ['customer'] } };
    return startTestNetwork({ validators: 1, agent: () => agent, masks, schemas: { [kind]: `${file}.schema` } });
  };
  await expect(start(['amount', 'purpose', 'customer'])).rejects.toMatchObject({ code: 'MASK_READ' });
  const network = await start(['amount', 'purpose']);
  onTestFinished(() => network.stop());
  const data = { amount: 901, purpose: 'car', customer: 'Ada' };
  expect(await network.propose({ kind, data })).toMatchObject({ decision: 'APPROVED' });
  expect(server.calls.at(-1).rows[0]).toEqual({ amount: 901, purpose: 'car' });
});

test('a served model answers the reviews of a validator', PATIENCE, async () => {
  const server = await startServer();
  const review = { loan: { models: [writeModel({ url: server.url })] } };
  const network = await startTestNetwork({ validators: 1, judge: () => 'abstain', review });
  onTestFinished(() => network.stop());
  const record = { kind: 'loan', key: 'L-1', data: { amount: 900, purpose: 'car' } };
  await expect.poll(async () => (await network.propose(record)).act, { timeout: 60_000, interval: 500 }).toBe('YES');
});
