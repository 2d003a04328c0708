import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { idsIn } from '../validator/override.ts';
import { Running } from './running.ts';

test('a validator reloads its models under load, keeps them if a file is broken, and explains', async () => {
  const folder = temporaryDirectory();
  const [port, api] = await freePorts(2);
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  const pq = async (line) => {
    const running = new Running(line.split(' '), folder);
    return { code: await running.code(), output: running.output };
  };
  const write = (name, text) => writeFileSync(join(folder, name), text);
  /** Rejects amounts from about `limit`. */
  const model = (limit) => JSON.stringify({ kind: 'loan', input: ['amount'], weights: [1], bias: -limit });
  const propose = async (amount) => {
    const body = JSON.stringify({ record: { kind: 'loan', data: { amount } }, wait: '30s' });
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`http://127.0.0.1:${api}/pq.v1.Decisions/Propose`, { method: 'POST', headers, body })).json();
  };
  write('loan.json', model(100));
  write('next.json', model(20));
  await pq(`init --home a --name a --address 127.0.0.1:${port}`);
  await pq('genesis create --chain reload a/validator.json');
  const config = `api: ${api}\nmodels: [loan.json]\nshadowModels: [next.json]\n`;
  write('a/config.yaml', `${config}thresholds: {loans: {approveBelow: 0.01, rejectAbove: 0.05}}\n`);
  expect((await pq('start --home a --genesis genesis.json')).output).toMatch(/POLICY_IGNORED.*kind loans/);
  write('a/config.yaml', config);
  const node = new Running('start --home a --genesis genesis.json'.split(' '), folder);
  onTestFinished(() => node.stop());
  await node.says(/STARTED/);

  const first = await propose(50);
  expect(first.decision).toBe('APPROVED');
  // This network has no shared model.
  expect(await pq(`report ${first.id} reject --home a`)).toMatchObject({ code: 0 });
  const status = (await pq('status --home a')).output;
  expect(status).toContain('a: caught 0 of 1 bad records (0 %), no votes on good records');
  expect(status).toMatch(/shadow model next.json: disagrees on 1 of 1 records.*Brier score 0.0000, against 1.0000/);

  let isLoaded = true;
  const load = (async () => {
    const decisions = new Set();
    while (isLoaded) decisions.add((await propose(1)).decision);
    return decisions;
  })();
  write('loan.json', '{"kind": "loan", "inp');
  node.child.kill('SIGHUP');
  await node.says(/MODEL_KEPT.*MODEL_CARD/);
  expect(await pq('model reload --home a')).toEqual({ code: 2, output: expect.stringContaining('MODEL_KEPT') });
  expect((await propose(50)).decision).toBe('APPROVED');
  write('loan.json', model(30));
  node.child.kill('SIGHUP');
  await node.says(/MODEL_RELOADED/);
  isLoaded = false;
  expect(await load).toEqual(new Set(['APPROVED']));
  const second = await propose(40);
  expect(second.decision).toBe('REJECTED');

  const [before, after] = await Promise.all([first, second].map(({ id }) => pq(`explain ${id} --home a`)));
  expect(before.output).toMatch(/^APPROVE: [\s\S]*\nPolicy \w{16}, in use from \S+ until \S+: loan.json/);
  expect(after.output).toMatch(/^REJECT: [\s\S]*amount +40 .* reject\n/);
  expect(before.output + after.output).not.toContain('changed');

  write('loan.json', model(30).replace('amount', 'amuont'));
  const refused = await pq('model reload --home a');
  expect(refused).toEqual({
    code: 2,
    output: expect.stringMatching(/MODEL_UNREADABLE.*amuont/s),
  });
  expect(await pq(`model reload --home a --force ${idsIn(refused.output)}`)).toEqual({
    code: 0,
    output: expect.stringContaining('needs amuont'),
  });
  write('loan.json', model(30));
  expect(await pq('model reload --home a')).toMatchObject({ code: 0 });

  expect((await propose(28)).decision).toBe('APPROVED');
  write('a/config.yaml', `${config}thresholds: {loan: {approveBelow: 0.01, rejectAbove: 0.05}}\n`);
  expect(await pq('model reload --home a')).toEqual({
    code: 0,
    output: expect.stringMatching(
      /loan.json for loan \(sha256 \w+\)\. .*: loan 0.01 to 0.05.*before: confidenceThreshold 0.7\. Recent .*: 1 of \d+ \(1 from approve to reject\)\.\s*$/,
    ),
  });
  rmSync(join(folder, 'a/config.yaml'));
  expect(await pq('model reload --home a')).toEqual({ code: 2, output: expect.stringContaining('CONFIG_GONE') });
  expect((await propose(28)).decision).toBe('REJECTED');

  const { output } = await pq('audit --home a');
  expect(output).toContain(`labels reported by client without a name: id=${first.id} reject=1`);
  expect(output).toMatch(/requested by signal: result=MODEL_KEPT[\s\S]*made by node: policy=\w{64}/);
  expect(output).toMatch(/requested by user .+: result=MODEL_RELOADED force=true/);
});
