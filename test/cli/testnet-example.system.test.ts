import { execSync } from 'node:child_process';
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';
import { jsonFile } from '../records/policy-node.ts';
import { freeRange } from './free-range.ts';
import { runPq } from './members.ts';

const LOAN = join(import.meta.dirname, '../../examples/loan.json');
const WINDOWS = {
  kind: 'card',
  time: 'at',
  late: '1min',
  windows: { spent: { by: 'card', over: '1h', value: 'sum(amount)' } },
};
const RULES = {
  rules: { card: [{ when: 'spent > 100 || (abroad && land == "XX")', verdict: 'veto' }, { otherwise: 'approve' }] },
};

function withSchema(shop: object): string {
  const properties = {
    amount: { type: 'integer', minimum: 2 },
    secured: { type: 'boolean' },
    applicant: { $ref: '#/$defs/applicant' },
    shop,
  };
  const $defs = { applicant: { type: 'object', properties: { risk: { type: 'number', maximum: 0.5 } } } };
  const schema = { type: 'object', properties, $defs, required: Object.keys(properties), additionalProperties: false };
  return `--model ${LOAN} --schema loan=${jsonFile(schema)}`;
}

function withTrees(): string {
  const file = join(temporaryDirectory(), 'model.txt');
  copyFileSync(join(import.meta.dirname, '../agent/fixtures/trees/000-lightgbm-plain/model.txt'), file);
  writeFileSync(`${file}.json`, JSON.stringify({ thresholds: { approveBelow: 0.99, rejectAbove: 0.99 } }));
  return `--model ${file}`;
}

async function start(flags: string, folder = temporaryDirectory()): Promise<string> {
  onTestFinished(async () => void (await runPq(folder, 'testnet stop')));
  const { code, stdout, stderr } = await runPq(
    folder,
    `testnet start --validators 1 --first-port ${await freeRange(2)} ${flags}`,
  );
  expect(code, stderr).toBe(0);
  return stdout;
}

test.each([
  ['a model', 'loan', () => `--model ${LOAN}`],
  ['a schema', 'loan', () => withSchema({ enum: ["Joe's $HOME"] })],
  ['trees with categories', 'record', withTrees],
  ['only rules and windows', 'card', () => `--rules ${jsonFile(RULES)} --windows ${jsonFile(WINDOWS)}`],
  ['windows beside the shipped model', 'card', () => `--windows ${jsonFile(WINDOWS)}`],
])('a test network with %s decides the record of its curl line', async (_, kind, flags) => {
  const [line] = /curl .+/.exec(await start(flags()));
  expect(JSON.parse(execSync(line, { encoding: 'utf8' })), line).toMatchObject({
    kind,
    state: 'FINAL',
    reason: 'QUORUM',
  });
});

test('a test network suggests no record that its schema would refuse', async () => {
  const said = await start(withSchema({ type: 'string', pattern: '^S-[0-9]+$' }));
  expect(said).not.toContain('curl');
  expect(said).toContain('pq propose FILE --kind loan');
});

test('a second start succeeds while the nodes run, even if a file of their policy is gone', async () => {
  const folder = temporaryDirectory();
  const windows = jsonFile(WINDOWS);
  await start(`--windows ${windows}`, folder);
  rmSync(windows);
  expect(await runPq(folder, 'testnet start')).toMatchObject({ code: 0, stdout: expect.stringContaining(windows) });
});

test('a test network votes by the thresholds in its file of rules', async () => {
  const settings = {
    confidenceThreshold: 0.8,
    thresholds: { loan: { approveBelow: 1e-9, rejectAbove: 1e-8 } },
  };
  const [line] = /curl .+/.exec(await start(`--model ${LOAN} --rules ${jsonFile(settings)}`));
  expect(JSON.parse(execSync(line, { encoding: 'utf8' }))).toMatchObject({ decision: 'REJECTED' });
});

test.each([
  ['', '$ pq testnet stop'],
  ['exec', '$ npx pq testnet stop'],
])('with the npm command "%s", a test network suggests %s', async (command, line) => {
  vi.stubEnv('npm_command', command || undefined);
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await start(`--model ${LOAN}`)).toContain(line);
});
