import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { idsIn } from '../validator/override.ts';
import { Running } from './running.ts';

const RULES = `lists: {blocked: blocked.csv}
rules:
  card:
    - {when: payee in blocked, verdict: reject, reason: The payee is blocked.}
    - {when: 2 * amount > 200, verdict: review, name: large}
    - {otherwise: approve}
`;

function workspace() {
  const folder = temporaryDirectory();
  const pq = async (line: string) => {
    const running = new Running(line.split(' '), folder);
    return { code: await running.code(), output: running.output };
  };
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  write('blocked.csv', 'payee\n4711\n');
  write('cards.csv', 'payee,amount,fraud\n4711,5,1\n4711,5,0\n1,100.5,1\n1,5,0\n2,5,1\n3,,0\n');
  return { folder, pq, write };
}

test('a validator reloads rules and lists together, and explains a vote by the rules that cast it', async () => {
  const { folder, pq, write } = workspace();
  const [port, api] = await freePorts(2);
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  const propose = async (payee: number, amount = 1) => {
    const body = JSON.stringify({ record: { kind: 'card', data: { payee, amount } }, wait: '30s' });
    const headers = { 'content-type': 'application/json' };
    return (await fetch(`http://127.0.0.1:${api}/pq.v1.Decisions/Propose`, { method: 'POST', headers, body })).json();
  };
  await pq(`init --home a --name a --address 127.0.0.1:${port}`);
  await pq('genesis create --chain rules a/validator.json');
  write('a/config.yaml', `api: ${api}\n${RULES.replace('in blocked', 'in blokced')}`);
  expect((await pq('doctor --home a')).output).toMatch(/wrong +rules and lists: The rule card.1 .*blokced/);
  const config = `api: ${api}\nreview: {card: {}}\n`;
  write('a/config.yaml', config + RULES);
  const node = new Running('start --home a --genesis genesis.json'.split(' '), folder);
  onTestFinished(() => node.stop());
  await node.says(/STARTED/);
  await node.says(/REVIEWS_BEGUN/);
  const [blocked, large] = [await propose(4711), await propose(1, 500)];
  expect([blocked.decision, large.review.state, (await propose(8)).decision]).toEqual(['REJECTED', 'OPEN', 'APPROVED']);
  write('one.csv', 'payee,amount\n4711,7\n');
  await pq('propose one.csv --kind card --no-key --home a --reasons --out out.csv');
  expect(readFileSync(join(folder, 'out.csv'), 'utf8')).toContain('The payee is blocked.');

  write('blocked.csv', 'payee\n8\n');
  write('a/config.yaml', `${config}${RULES}models: [gone.json]\n`);
  expect(await pq('model reload --home a')).toMatchObject({ code: 2 });
  // After a refused reload, both versions of the list stop records.
  expect((await propose(8)).decision).toBe('REJECTED');
  expect((await propose(4711)).decision).toBe('REJECTED');
  expect((await propose(9)).decision).toBe('APPROVED');
  write('a/config.yaml', config + RULES.replace('amount', 'amuont'));
  expect(await pq('model reload --home a')).toEqual({ code: 2, output: expect.stringContaining('amuont') });
  write('a/config.yaml', config + RULES.replace('The payee is blocked.', 'New.').replace('> 200', '> 9000'));
  expect((await pq('model reload --home a')).output).toContain('3 rules, the list blocked (1 entry)');
  expect([(await propose(8)).decision, (await propose(4711)).decision]).toEqual(['REJECTED', 'APPROVED']);
  expect((await pq(`explain ${blocked.id} --home a`)).output).toContain(
    'rule card.1 (payee in blocked): REJECT: The payee is blocked.',
  );
  expect((await pq(`review show ${large.id} --home a`)).output).toContain('rule large (2 * amount > 200): REVIEW');

  const reading = config + RULES.replace('2 * amount', 'n');
  write('n.json', JSON.stringify({ kind: 'card', windows: { n: { by: 'payee', over: '1h', value: 'count' } } }));
  write('a/config.yaml', `${reading}windows: [n.json]\n`);
  expect(await pq('model reload --home a')).toMatchObject({ code: 0 });
  write('a/config.yaml', reading);
  const refused = await pq('model reload --force --home a');
  expect(refused).toEqual({ code: 2, output: expect.stringContaining('window n is gone') });
  expect(await pq(`model reload --force ${idsIn(refused.output)} --home a`)).toMatchObject({ code: 0 });
});

test('a rehearsal counts how often each rule fires, rightly fires and fails', async () => {
  const { folder, pq, write } = workspace();
  write('rules.yaml', RULES);
  const { code, output } = await pq('rehearse cards.csv --rules rules.yaml --json out.json --out out.csv');
  expect([code, output]).toEqual([0, expect.stringMatching(/In line 7, amount is missing/)]);
  expect(JSON.parse(readFileSync(join(folder, 'out.json'), 'utf8')).rules).toMatchObject([
    { name: 'card.1', fired: 2, rightly: 1, failed: 0 },
    { name: 'large', fired: 1, rightly: 1, failed: 1 },
    { name: 'card.3', fired: 2, rightly: 1, failed: 0 },
  ]);
  expect(
    readFileSync(join(folder, 'out.csv'), 'utf8')
      .match(/[A-Z]+$/gm)!
      .join(' '),
  ).toBe('REJECTED REJECTED EXPIRED APPROVED APPROVED EXPIRED');
  expect(await pq('rehearse cards.csv --rules rules.yaml --pooled')).toMatchObject({ code: 2 });
});

test('pq testnet decides by rules over windows as the rehearsal does', async () => {
  const { folder, pq, write } = workspace();
  const windows = { paid_1h: { by: 'payee', over: '1h', value: 'count' } };
  write('windows.json', JSON.stringify({ kind: 'card', time: 'time', late: 'any', windows }));
  write('rules.yaml', RULES.replace('2 * amount > 200, verdict: review', 'paid_1h > 2, verdict: reject'));
  const rows = [4711, 1, 1, 1, 2].map((payee, i) => `${payee},2020-01-01T10:0${i}:00,0,${i % 3 === 0 ? 1 : 0}`);
  write('cards.csv', ['payee,time,paid_1h,fraud', ...rows].join('\n'));
  const decisionsIn = (file: string) =>
    readFileSync(join(folder, file), 'utf8')
      .match(/APPROVED|REJECTED|EXPIRED/g)!
      .join(' ');
  const options = '--rules rules.yaml --windows windows.json';
  expect(await pq(`rehearse cards.csv ${options} --out rehearsed.csv`)).toMatchObject({ code: 0 });
  expect(decisionsIn('rehearsed.csv')).toBe('REJECTED APPROVED APPROVED REJECTED APPROVED');
  onTestFinished(async () => void (await pq('testnet stop')));
  expect(await pq(`testnet start --validators 1 ${options}`)).toMatchObject({ code: 0 });
  await pq('propose cards.csv --kind card --out decided.csv');
  expect(decisionsIn('decided.csv')).toBe(decisionsIn('rehearsed.csv'));

  // Each payee has three rows that lie far apart. Only the last one is rejected, if the rows arrive in their order.
  const many = Array.from({ length: 450 }, (_, i) => `${10 + (i % 150)},2020-01-02T10:00:00,${i}`);
  write('many.csv', ['payee,time,amount', ...many].join('\n'));
  await pq('propose many.csv --kind card --out many-decided.csv');
  expect(decisionsIn('many-decided.csv')).toBe(many.map((_, i) => (i < 300 ? 'APPROVED' : 'REJECTED')).join(' '));

  write('history.csv', 'ref,payee,time\nH,1,2020-01-03T10:00:00\n');
  const { output: imported } = await pq('windows import history.csv --key ref');
  expect(imported).not.toContain('Warning');
  expect(imported).toContain('import them at every member');
  write('history.csv', 'ref,payee,time\nH,1,2020-01-04T10:00:00\n');
  expect((await pq('windows import history.csv --key ref')).output).toContain('1 row had the key of an earlier row');
  write('history.csv', 'ref,payee,time,fraud\nH,1,2020-01-04T10:00:00,1\n');
  expect((await pq('windows import history.csv --key ref --label fraud')).output).toMatch(
    /Known already: 1.*labels of known rows/s,
  );

  write('rules.yaml', 'rules: {card: [{when: payee == 2, verdict: reject}, {otherwise: approve}]}');
  expect((await pq('testnet start')).output).toContain('pq model reload');
  await pq('testnet stop');
  expect(await pq('testnet start')).toMatchObject({ code: 0 });
  write('last.csv', 'payee,time\n2,2020-01-05T10:00:00\n4711,2020-01-05T10:00:00\n');
  await pq('propose last.csv --kind card --out last-decided.csv');
  expect(decisionsIn('last-decided.csv')).toBe('REJECTED APPROVED');
  write(
    'windows.json',
    JSON.stringify({ kind: 'card', time: 'time', late: 'any', windows: { ...windows, more: windows.paid_1h } }),
  );
  await expect
    .poll(async () => (await pq('testnet status')).output, { timeout: 60_000 })
    .toMatch(/POLICY_CHANGED: .*windows\.json.*pq model reload/s);
  rmSync(join(folder, 'rules.yaml'));
  await pq('testnet stop');
  expect(await pq('testnet start')).toMatchObject({ code: 2, output: expect.stringMatching(/no file .*rules.yaml/) });
});

test('a change of the file of --rules is shown until the reload', async () => {
  const { folder, pq, write } = workspace();
  const [port] = await freePorts(1);
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  vi.stubEnv('PQ_OPEN_API', 'true');
  onTestFinished(() => void vi.unstubAllEnvs());
  await pq(`init --home a --name a --address 127.0.0.1:${port}`);
  await pq('genesis create --chain rules a/validator.json');
  write('rules.yaml', 'rules: {card: [{otherwise: approve}]}');
  const node = new Running('start --home a --genesis genesis.json --rules rules.yaml'.split(' '), folder);
  onTestFinished(() => node.stop());
  await node.says(/STARTED/);
  write('rules.yaml', 'rules: {card: [{otherwise: reject}]}');
  const status = expect.poll(async () => (await pq('status --home a')).output, { timeout: 60_000 });
  await status.toMatch(/POLICY_CHANGED: .*rules\.yaml/);
  expect(await pq('model reload --home a')).toMatchObject({ code: 0 });
  await status.not.toContain('POLICY_CHANGED');
});
