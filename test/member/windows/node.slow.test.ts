import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Terminal } from '../../../src/cli/ui/terminal.ts';
import { importTable } from '../../../src/cli/windows/import.ts';
import { HttpNode } from '../../../src/client/http/http-node.ts';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { backUp } from '../../../src/home/transfer.ts';
import { Agent, SimpleModel, startNode } from '../../../src/index.ts';
import { ArchiveFollower } from '../../../src/member/windows/archive-follower.ts';
import { giveUpImports, ROWS_CARRIER } from '../../../src/member/windows/carried-windows.ts';
import { openWindows } from '../../../src/member/windows/database.ts';
import { ImportLog } from '../../../src/member/windows/import-log.ts';
import { InFlight } from '../../../src/member/windows/in-flight.ts';
import { WindowBook } from '../../../src/member/windows/window-book.ts';
import { Windows } from '../../../src/member/windows/windows.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

const SOON = { timeout: 30_000 };
const COUNT = { by: 'customer', over: '1h', value: 'count' };
const SUM = { by: 'customer', over: '1d', value: 'sum(amount)' };
const card = (data, key?) => ({
  kind: 'card',
  data: { customer: 'Ada-4711', amount: 10, ...data },
  ...(key && { key }),
});

/** The model rejects from the fourth payment on. `seen` gets the data of each record that is judged. */
async function start(home, windows, more = {}, isFilled = true, watched = Object.keys(windows)) {
  const file = join(home, 'windows.json');
  writeFileSync(file, JSON.stringify({ kind: 'card', windows, ...(more.time && { late: 'any' }), ...more }));
  const agent = new Agent();
  const seen = [];
  agent.addModel(SimpleModel.of({ kind: 'card', input: ['n'], weights: [4], bias: -14, reference: { n: 1 } }));
  agent.addModule('watch', ({ data }) => ({ verdict: 'abstain', weight: 0 * seen.push(data) }), ['card'], {
    windows: watched,
  });
  const node = await startNode({ agent, home, api: 0, windows: [file], log: () => {} });
  onTestFinished(() => node.stop());
  const call = (method, request) => new HttpNode(node.api).call(method, request, 30_000);
  const show = async (time?) => {
    const { windows } = await call('ShowWindows', { kind: 'card', data: { customer: 'Ada-4711' }, time });
    return Object.fromEntries(windows.map(({ name, value, unknown }) => [name, unknown ?? value]));
  };
  const values = async () => Object.values(await show().catch(() => ({ n: 'NOT_FILLED' })));
  if (isFilled) await expect.poll(values, SOON).not.toContain('NOT_FILLED');
  return { agent, node, seen, call, show };
}

test('a hundred payments in one call see the counts 1 to 100, in place of a field that the client has sent', async () => {
  const { call, seen, show } = await start(temporaryDirectory(), { n: COUNT, sum: SUM });
  const records = Array.from({ length: 100 }, (_, i) => card({ i, n: 0 }));
  const { results } = await call('ProposeMany', { records, wait: '20s' });
  expect(seen.map(({ i, n, sum }) => [i + 1, n, sum])).toEqual(records.map((_, i) => [i + 1, i + 1, 10 * (i + 1)]));
  expect(results.map(({ proposal }) => proposal.decision).lastIndexOf('APPROVED')).toBe(2);
  expect(await show()).toEqual({ n: 100, sum: 1000 });
  expect(await call('Explain', { id: results[4].id })).toMatchObject({
    windows: [
      { name: 'n', value: 5 },
      { name: 'sum', value: 50 },
    ],
    fields: [{ field: 'n', value: '5', effect: 16 }],
  });
});

test('the metrics count the records of the kernel and of its twin', async () => {
  const { node, call, seen } = await start(temporaryDirectory(), { n: COUNT });
  await call('ProposeMany', { records: [card({}), card({ customer: ' Ada-4711' }), card({})], wait: '20s' });
  const metrics = await (await fetch(`${node.api}/metrics`)).text();
  expect(seen.map(({ n }) => n)).toEqual([1, 2, 3]);
  expect(metrics).toMatch(/^pq_records_judged_total\{path="kernel".* 2$/m);
  expect(metrics).toMatch(/^pq_records_judged_total\{path="twin".* 1$/m);
});

test('a trap in the kernel approves nothing and stops nothing, and a restart counts every record', async () => {
  const home = temporaryDirectory();
  const claim = vi.spyOn(InFlight.prototype, 'claim');
  onTestFinished(() => claim.mockRestore());
  const { node, show } = await start(home, { n: COUNT });
  expect(await node.propose(card({}, 'first'))).toMatchObject({ act: 'YES' });
  await expect.poll(() => [...claim.mock.contexts[0].all()]).toEqual([]);
  claim.mock.contexts[0].groups.firsts.region.at = 2 ** 30;
  expect(await node.propose(card({}, 'second'))).toMatchObject({ decision: 'EXPIRED' });
  await expect(show()).rejects.toMatchObject({ code: 'WINDOWS_UNKNOWN' });
  await node.stop();
  const again = await start(home, { n: COUNT });
  await expect.poll(() => again.show()).toEqual({ n: 2 });
});

test('the reasons of a vote keep a window of approved records that records in flight might have changed', async () => {
  const { call } = await start(temporaryDirectory(), { n: { ...COUNT, only: 'approved' } });
  await call('ProposeMany', { records: [card({})], wait: '20s' });
  const { results } = await call('ProposeMany', { records: [card({}), card({})], wait: '20s' });
  expect(await call('Explain', { id: results[1].id })).toMatchObject({ windows: [{ name: 'n', value: 1 }] });
});

test('a record counts once, also with a new id, after a restart, and after its database is lost', async () => {
  const home = temporaryDirectory();
  const first = await start(home, { n: COUNT, since: { ...COUNT, value: 'since' } });
  first.agent.addModule('doubt', ({ data }) => ({ verdict: data.doubt ? 'reject' : 'abstain', weight: 1 }), ['card'], {
    windows: [],
  });
  const doubtful = card({ doubt: true }, 'k');
  const attempts = [await first.node.propose(doubtful), await first.node.propose(doubtful)];
  expect(attempts.map(({ decision }) => decision)).toEqual(['EXPIRED', 'EXPIRED']);
  expect(attempts[0].id).not.toBe(attempts[1].id);
  expect(first.seen).toMatchObject([{ n: 1 }, { n: 1 }]);
  expect(first.seen[1]).not.toHaveProperty('since');
  await first.node.propose(card({ amount: 11 }, 'k'));
  await first.node.propose(card({}));
  await first.node.propose(card({}));
  expect((await first.show()).n).toBe(4);
  await first.node.stop();
  const second = await start(home, { n: COUNT });
  expect(await second.show()).toEqual({ n: 4 });
  await second.node.stop();
  rmSync(join(home, 'data/windows'), { recursive: true });
  expect(await (await start(home, { n: COUNT })).show()).toEqual({ n: 4 });
});

test('a record that comes right after a start waits until the windows have caught up', async () => {
  const home = temporaryDirectory();
  const first = await start(home, { n: COUNT });
  for (let i = 0; i < 2; i++)
    await first.call('ProposeMany', { records: Array.from({ length: 1000 }, () => card({})), wait: '30s' });
  await first.node.stop();
  rmSync(join(home, 'data/windows'), { recursive: true });
  const { node, seen } = await start(home, { n: COUNT }, {}, false);
  await node.propose(card({}));
  expect(seen).toMatchObject([{ n: 2001 }]);
});

test('after a restart, a validator does not abstain when its windows need longer than one voting window', async () => {
  const home = temporaryDirectory();
  const first = await start(home, { n: COUNT });
  await first.node.propose(card({}));
  await first.node.stop();
  const isCurrent = vi.spyOn(ArchiveFollower.prototype, 'isCurrent').mockReturnValue(false);
  onTestFinished(() => isCurrent.mockRestore());
  const { node, seen } = await start(home, { n: COUNT }, {}, false);
  const outcome = node.propose(card({}));
  await new Promise((resolve) => setTimeout(resolve, 3000));
  isCurrent.mockRestore();
  expect((await outcome).reason).not.toBe('SPLIT');
  expect(seen.map(({ n }) => n)).not.toContain('unknown');
});

test('a new window is filled from the archive, and is unknown until then while the others go on', async () => {
  const { agent, node, call, seen, show } = await start(temporaryDirectory(), { n: COUNT });
  await call('ProposeMany', { records: Array.from({ length: 1000 }, (_, i) => card({ i })), wait: '30s' });
  await expect.poll(() => show(), SOON).toEqual({ n: 1000 });
  agent.use({ windows: [parseWindowSet({ kind: 'card', windows: { n: COUNT, sum: SUM } })] });
  expect((await node.propose(card({ customer: 'Bob' }))).decision).toBe('APPROVED');
  await expect.poll(() => show(), SOON).toEqual({ n: 1000, sum: 10_000 });
  await node.propose(card({}));
  expect(seen.at(-1)).toMatchObject({ n: 1001 });
  expect(await show()).toEqual({ n: 1001, sum: 10_010 });
});

test('a record without a usable time is not approved and not counted, and an old one moves no bucket', async () => {
  const { node, call, show } = await start(temporaryDirectory(), { n: COUNT }, { time: 'at' }, true, []);
  const at = (ms) => new Date(Date.now() + ms).toISOString();
  expect((await node.propose(card({ at: at(0) }))).decision).toBe('APPROVED');
  for (const data of [{}, { at: 'today' }, { at: at(3_600_000) }]) {
    const { id, decision } = await node.propose(card(data));
    expect(decision).toBe('EXPIRED');
    expect(await call('Explain', { id })).toMatchObject({
      windows: [{ unknown: 'NO_TIME' }],
      notes: [expect.stringContaining('ISO 8601')],
    });
  }
  await node.propose(card({ at: '2001-01-01' }));
  expect([await show(), await show('2001-01-01T00:10:00Z')]).toEqual([{ n: 1 }, { n: 1 }]);
});

test('an import counts each row once, also one that the network decides too, and takes later labels', async () => {
  const home = temporaryDirectory();
  const windows = { n: COUNT, reported: { ...COUNT, value: 'reported' } };
  const { node, show, seen } = await start(home, windows, { time: 'at' });
  const row = (ref, fraud) => `${ref},2020-01-01T10:00:00,Ada-4711,${fraud}`;
  const record = (ref) => ({ kind: 'card', key: ref, data: { ref, at: '2020-01-01T10:00:00', customer: 'Ada-4711' } });
  const around = { terminal: new Terminal(new PassThrough().resume(), {}), signal: new AbortController().signal };
  const run = (rows, options = {}) => {
    writeFileSync(join(home, 'old.csv'), ['ref,at,customer,fraud', ...rows].join('\n'));
    return importTable(join(home, 'old.csv'), { api: [node.api], label: 'fraud', ...options }, around);
  };
  const values = () => show('2020-01-01T10:30:00Z');
  await node.propose(record('a'));
  for (const _ of [1, 2]) expect(await run([row('a', 0), row('b', 1), row('c', '')], { key: 'ref' })).toBe(0);
  expect(await values()).toEqual({ n: 3, reported: 1 });
  await node.propose(record('b'));
  expect(seen.at(-1)).toMatchObject({ n: 3 });
  await run([row('a', 1), row('b', 0), row('c', 1)], { key: 'ref' });
  expect(await values()).toEqual({ n: 3, reported: 2 });
  expect(await run([row('a', 1)])).toBe(1);
  const later = 'same,2020-01-01T10:01:00,Ada-4711,0';
  for (const _ of [1, 2]) await run([later, later]);
  await expect(run([row('d', 0), 'e,soon,Ada-4711,0'])).rejects.toMatchObject({ code: 'RECORD_ROWS' });
  expect(await values()).toEqual({ n: 5, reported: 2 });

  await node.stop();
  const files = readdirSync(join(home, 'data/windows'), { recursive: true, withFileTypes: true }).filter((each) =>
    each.isFile(),
  );
  expect(files.filter(({ parentPath, name }) => readFileSync(join(parentPath, name)).includes('Ada-4711'))).toEqual([]);
});

test('an import for a window of labels reads the column label, and never drops a likely one silently', async () => {
  const home = temporaryDirectory();
  const { node, show } = await start(home, { reported: { ...COUNT, value: 'reported' } }, { time: 'at' });
  const around = { terminal: new Terminal(new PassThrough().resume(), {}), signal: new AbortController().signal };
  const run = (column, ref, options = {}) => {
    writeFileSync(join(home, 'old.csv'), `ref,at,customer,${column}\n${ref},2020-01-01T10:00:00,Ada-4711,1`);
    return importTable(join(home, 'old.csv'), { api: [node.api], key: 'ref', ...options }, around);
  };
  await expect(run('fraud', 'a')).rejects.toMatchObject({ code: 'USAGE_LABEL' });
  expect(await run('label', 'b', { label: false })).toBe(0);
  expect(await show('2020-01-01T10:30:00Z')).toEqual({ reported: 0 });
  expect(await run('label', 'c')).toBe(0);
  expect(await show('2020-01-01T10:30:00Z')).toEqual({ reported: 1 });
});

test('a new window warns that it may lack rows which release 0.2.0 has imported', async () => {
  const [home, at] = [temporaryDirectory(), new Date().toISOString()];
  const send = ({ call }, key) => call('ImportWindows', { kind: 'card', rows: [{ record: card({ at }, key) }] });
  const first = await start(home, { n: COUNT }, { time: 'at' });
  for (const key of ['a', 'b']) await send(first, key);
  await first.node.stop();
  // That release kept no rows, and no note.
  const book = new WindowBook(await openWindows(home), () => expect.unreachable());
  delete book.head.imports[0].logged;
  for (const progress of book.head.progress) delete progress.importsRead;
  await book.flush().finally(() => book.close());
  rmSync(homePaths(home).windowImports);
  rmSync(homePaths(home).windowRows, { recursive: true });
  const windows = { n: COUNT, longer: { ...COUNT, over: '2d' } };
  const problemsOf = async ({ node }) =>
    /model_problems\S* (\d+)$/m.exec(await (await fetch(`${node.api}/metrics`)).text())[1];
  const second = await start(home, windows, { time: 'at' }, false);
  await expect.poll(() => second.show(), SOON).toEqual({ n: 2, longer: 'NOT_FILLED' });
  await send(second, 'a');
  await expect.poll(() => second.show(), SOON).toEqual({ n: 2, longer: 1 });
  expect(await problemsOf(second)).toBe('1');
  await second.node.stop();
  await giveUpImports(home);
  expect(await problemsOf(await start(home, windows, { time: 'at' }))).toBe('0');
});

const AT = '2020-01-01T10:00:00Z';
const AFTER = '2020-01-01T10:30:00Z';

test('rows without a key count once, whatever other columns, labels and windows a second run has', async () => {
  const reported = { ...COUNT, value: 'reported' };
  const { agent, call, show } = await start(temporaryDirectory(), { n: COUNT, reported }, { time: 'at' });
  const send = (run, ...rows) => call('ImportWindows', { kind: 'card', run, rows });
  const row = (data, label?) => ({ record: card({ at: AT, ...data }), label });
  await send(1, row({ fraud: 1 }), row({ fraud: 0, amount: 5 }));
  await send(1, row({ fraud: 1 }));
  expect(await show(AFTER)).toEqual({ n: 3, reported: 0 });
  const labelled = [row({}, 'REJECT'), row({ amount: 5 }, 'APPROVE'), row({}, 'REJECT')];
  expect(await send(2, ...labelled)).toEqual({ known: 3 });
  agent.use({ windows: [parseWindowSet({ kind: 'card', time: 'at', windows: { n: COUNT, reported, sum: SUM } })] });
  expect(await send(3, ...labelled)).toEqual({ known: 3 });
  await expect.poll(() => show(AFTER), SOON).toEqual({ n: 3, reported: 2, sum: 25 });
  await expect(send(4, { record: card({ at: AT }, 'k') })).rejects.toMatchObject({ code: 'WINDOWS_IMPORTED' });
});

test.each([
  ['from the start', true],
  ['after the first import', false],
])('rows of two files that only another window tells apart count in a window that exists %s', async (_, isEarly) => {
  const byShop = { by: 'shop', over: COUNT.over, value: 'count' };
  const all = { n: COUNT, atShop: byShop, reported: { ...byShop, value: 'reported' } };
  const { agent, call } = await start(temporaryDirectory(), isEarly ? all : { n: COUNT }, { time: 'at' });
  let run = 0;
  const send = (...ids) => {
    const rows = ids.map((id) => ({ record: card({ at: AT, shop: 's', customer: id }), label: 'REJECT' }));
    return call('ImportWindows', { kind: 'card', run: ++run, rows });
  };
  for (const id of ['a', 'b']) expect(await send(id)).toEqual({ counted: 1 });
  agent.use({ windows: [parseWindowSet({ kind: 'card', time: 'at', windows: all })] });
  for (const ids of [['b'], ['a'], ['c', 'a', 'a'], ['d', 'b']]) await send(...ids);
  expect(await send('d', 'a', 'c', 'b', 'a')).toEqual({ known: 5 });
  const shown = () => call('ShowWindows', { kind: 'card', data: { shop: 's', customer: 'a' }, time: AFTER });
  await expect.poll(async () => (await shown()).windows.map(({ value }) => value), SOON).toEqual([2, 5, 5]);
});

test('a row with a key is the first record under that key, whatever other fields each of them has', async () => {
  const windows = { n: COUNT, reported: { ...COUNT, value: 'reported' } };
  const { node, call, show, seen } = await start(temporaryDirectory(), windows, { time: 'at' });
  const importOf = (key) =>
    call('ImportWindows', { kind: 'card', rows: [{ record: card({ at: AT, ref: key }, key), label: 'REJECT' }] });
  const before = await node.propose(card({ at: AT }, 'before'));
  await call('Report', { id: before.id, label: 'REJECT', publish: true });
  await importOf('before');
  await importOf('after');
  const after = await node.propose(card({ at: AT }, 'after'));
  expect(seen.at(-1)).toMatchObject({ n: 2 });
  await call('Report', { id: after.id, label: 'APPROVE', publish: true });
  await expect.poll(() => show(AFTER), SOON).toEqual({ n: 2, reported: 1 });
});

test('different rows with one key and time count once each, also if the network decides them, up to a limit', async () => {
  const windows = { n: COUNT, sum: SUM, fees: { ...SUM, value: 'sum(fee)' } };
  const { node, call, show } = await start(temporaryDirectory(), windows, { time: 'at' });
  const pay = (amount, fee, at = AT) => card({ at, amount, fee }, 'k');
  const send = (...records) => call('ImportWindows', { kind: 'card', rows: records.map((record) => ({ record })) });
  const rows = [pay(2, 900), pay(900, 2), pay(2, 2), pay(7, 1), pay(8, 1, '2020-01-01T10:07:07Z')];
  expect([await send(...rows), await send(...rows.toReversed())]).toEqual([
    { counted: 5, variants: 3, reusedKeys: 1 },
    { known: 5 },
  ]);
  for (const record of [rows[3], rows[4], card({ at: AT, amount: 1, fee: 1 })]) await node.propose(record);
  await expect.poll(() => show(AFTER), SOON).toEqual({ n: 6, sum: 920, fees: 907 });
  const many = Array.from({ length: 70 }, (_, i) => pay(1000 + i, 0));
  await expect(send(...many)).rejects.toMatchObject({
    code: 'RECORD_VALUE',
    message: expect.stringContaining('More than 64 different rows'),
  });
});

test('further records under an imported key count', async () => {
  const { agent, node, call, show } = await start(temporaryDirectory(), { n: COUNT });
  agent.addModule('no', { verdict: 'reject', weight: 10 }, ['card']);
  await call('ImportWindows', { kind: 'card', rows: [{ record: card({}, 'k'), time: new Date().toISOString() }] });
  for (const amount of [10, 11, 12]) await node.propose(card({ amount }, 'k'));
  await expect.poll(() => show(), SOON).toEqual({ n: 3 });
});

test('a node does not start without a window that its model has read so far', async () => {
  const home = temporaryDirectory();
  await (await start(home, { n: COUNT, sum: SUM })).node.stop();
  await expect(start(home, { sum: SUM })).rejects.toMatchObject({ code: 'MODEL_UNREADABLE' });
  expect(await (await start(home, { n: COUNT })).show()).toEqual({ n: 0 });
});

test('the operator is told while the newest records have no usable time', async () => {
  const { node } = await start(temporaryDirectory(), { n: COUNT }, { time: 'at' });
  const problems = async () => /model_problems\S* (\d+)$/m.exec(await (await fetch(`${node.api}/metrics`)).text())[1];
  await Promise.all(Array.from({ length: 19 }, (_, i) => node.propose(card({}, `k${i}`))));
  expect(await problems()).toBe('0');
  await node.propose(card({}));
  // One problem is about the times, and the other about the model that has judged nothing.
  await expect.poll(problems, SOON).toBe('2');
  await node.propose(card({ at: new Date().toISOString() }));
  await expect.poll(problems, SOON).toBe('0');
});

test.each([true, false])(
  'new, damaged and deleted windows fill themselves from kept rows (keys: %s)',
  async (hasKeys) => {
    const home = temporaryDirectory();
    const paths = homePaths(home);
    const at = new Date(Date.now() - 60_000).toISOString();
    const all = { n: COUNT, sum: SUM, large: { ...COUNT, where: 'amount > 10' }, bad: { ...COUNT, value: 'reported' } };
    const right = { n: 3, sum: 50, large: 1, bad: 1 };
    let running = await start(home, { n: COUNT }, { time: 'at' });
    const bring = async (run) => {
      for (const [i, amount] of [10, 10, 30].entries()) {
        const row = { record: card({ at, amount }, hasKeys && `k${i}`), label: i === 2 ? 'REJECT' : 'APPROVE' };
        await running.call('ImportWindows', { kind: 'card', run, rows: [row] });
      }
    };
    const restart = async (meanwhile, isFilled = true) => {
      await running.node.stop();
      await meanwhile();
      running = await start(home, all, { time: 'at' }, isFilled);
      return running.show();
    };
    const deleteWindows = () => rmSync(paths.windows, { recursive: true });
    await bring(1);
    expect(await restart(() => {})).toEqual(right);
    await bring(2);
    expect(await running.show()).toEqual(right);
    expect(await restart(deleteWindows)).toEqual(right);
    const damage = () => {
      for (const name of readdirSync(paths.windowPages)) writeFileSync(join(paths.windowPages, name), 'damaged');
    };
    expect(await restart(damage)).toEqual(right);

    const backup = join(temporaryDirectory(), 'backup');
    await backUp(home, backup, { nowMs: Date.now() });
    rmSync(join(paths.windowRows, readdirSync(paths.windowRows)[1]));
    await restart(deleteWindows, false);
    await running.node.propose(card({}));
    expect(Object.values(await running.show())).toEqual(Array(4).fill('NOT_FILLED'));
    expect(await restart(() => ROWS_CARRIER.takeOver({ from: backup, home }))).toEqual(right);

    rmSync(paths.windowRows, { recursive: true });
    await restart(deleteWindows, false);
    await running.node.propose(card({}));
    expect((await running.show()).n).toBe('NOT_FILLED');
    await bring(3);
    expect(await running.show()).toEqual(right);
  },
);

test('equal rows without keys all count if a crash has left the windows in the middle of their run', async () => {
  const home = temporaryDirectory();
  const record = card({ at: AT });
  const { node, call } = await start(home, { n: COUNT }, { time: 'at' });
  await call('ImportWindows', { kind: 'card', run: 7, rows: [{ record }] });
  await node.stop();
  new ImportLog(home).append({ kind: 'card', number: 2, atMs: Date.now(), run: 7 }, [
    { record, timeMs: Date.parse(AT) },
  ]);
  expect(await (await start(home, { n: COUNT }, { time: 'at' })).show(AFTER)).toEqual({ n: 2 });
});

test.each([true, false])(
  'a crash loses no call of a table, and a second run counts no row twice (keys: %s)',
  async (hasKeys) => {
    const home = temporaryDirectory();
    const paths = homePaths(home);
    const at = new Date(Date.now() - 60_000).toISOString();
    const rows = [10, 10, 30, 10].map((amount, i) => ({ record: card({ at, amount }, hasKeys && `k${i}`) }));
    const table = { oldest: at, newest: at, rows: rows.length };
    const startAgain = (isFilled) => start(home, { n: COUNT, sum: SUM }, { time: 'at' }, isFilled);
    const first = await startAgain(true);
    const send = ({ call }, run, some) => call('ImportWindows', { kind: 'card', run, rows: some, table });
    await send(first, 1, rows.slice(0, 1));
    const stored = join(temporaryDirectory(), 'windows');
    cpSync(paths.windows, stored, { recursive: true });
    await send(first, 1, rows.slice(1, 3));
    await first.node.stop();
    // The windows are as after the first call, and only the log has the second.
    rmSync(paths.windows, { recursive: true });
    cpSync(stored, paths.windows, { recursive: true });
    const second = await startAgain(false);
    await second.node.propose(card({ customer: 'Cem', at }));
    expect(await second.show()).toEqual({ n: 'NOT_FILLED', sum: 'NOT_FILLED' });
    expect(await send(second, 2, rows)).toEqual({ known: 3, counted: 1 });
    expect(await second.show()).toEqual({ n: 4, sum: 60 });
  },
);

test('a table that was imported half way makes windows unknown, until it is imported again or given up', async () => {
  const [home, nowMs] = [temporaryDirectory(), Date.now()];
  const said = vi.spyOn(Windows.prototype, 'lackedImports');
  onTestFinished(() => said.mockRestore());
  const problems = () => fetch(`${running.node.api}/metrics`).then(() => said.mock.results.at(-1).value);
  const times = [30, 20, 10].map((ago) => new Date(nowMs - ago * 60_000).toISOString());
  const table = { oldest: times[0], newest: times[2], rows: 3 };
  const begin = (customer, run) => {
    const rows = times.slice(0, 2).map((at) => ({ record: card({ customer, at }) }));
    return running.call('ImportWindows', { kind: 'card', rows, run, table });
  };
  const restart = async (meanwhile = async () => {}) => {
    await running.node.stop();
    await meanwhile();
    running = await start(home, { n: COUNT }, { time: 'at' }, false);
    await running.node.propose(card({ customer: 'Cem', at: times[2] }));
  };
  let running = await start(home, { n: COUNT }, { time: 'at' });
  await expect(begin('Ada-4711', 0)).rejects.toMatchObject({ code: 'RECORD_VALUE' });
  await begin('Ada-4711', 1);
  const backup = join(temporaryDirectory(), 'backup');
  await backUp(home, backup, { nowMs });
  expect(readFileSync(homePaths(backup).givenImports, 'utf8')).toContain('unfinished');
  await restart();
  expect(await running.show()).toEqual({ n: 'NOT_FILLED' });
  expect(await problems()).toEqual([expect.stringContaining(`3 rows from ${times[0]} to ${times[2]}`)]);

  await restart(async () => rmSync(homePaths(home).windows, { recursive: true }));
  expect(await problems()).toEqual([expect.stringContaining('not finished')]);
  await begin('Ada-4711', 2);
  expect(await running.show()).toEqual({ n: 'NOT_FILLED' });
  writeFileSync(join(home, 'old.csv'), ['customer,amount,at', ...times.map((at) => `Ada-4711,10,${at}`)].join('\n'));
  const around = { terminal: new Terminal(new PassThrough().resume(), {}), signal: new AbortController().signal };
  writeFileSync(join(home, 'other.csv'), ['customer,amount,at', ...times.map((at) => `Dora,10,${at}`)].join('\n'));
  expect(await importTable(join(home, 'other.csv'), { api: [running.node.api] }, around)).toBe(0);
  expect(await running.show()).toEqual({ n: 'NOT_FILLED' });
  expect(await importTable(join(home, 'old.csv'), { api: [running.node.api] }, around)).toBe(0);
  expect([await running.show(), await problems()]).toEqual([{ n: 3 }, []]);

  await begin('Bob', 3);
  await restart(() => giveUpImports(home));
  expect(await running.show()).toEqual({ n: 3 });
});

test('half of an old table makes windows unknown that take records of any age', async () => {
  const home = temporaryDirectory();
  const replay = { time: 'at', late: 'any' };
  const at = '2018-07-01T12:00:00Z';
  const first = await start(home, { n: COUNT }, replay);
  const table = { oldest: at, newest: at, rows: 2 };
  await first.call('ImportWindows', { kind: 'card', rows: [{ record: card({ at }) }], run: 1, table });
  await first.node.stop();
  const { node } = await start(home, { n: COUNT }, replay, false);
  expect(await node.propose(card({ at }))).toMatchObject({ decision: 'EXPIRED' });
});

test('the status names a disk that fails to store or compact the windows', async () => {
  const configure = vi.spyOn(Windows.prototype, 'configure');
  const { call } = await start(temporaryDirectory(), { n: COUNT });
  const problems = () => configure.mock.contexts[0].problems().join();
  const rows = [{ record: card({}, 'old'), time: new Date().toISOString() }];
  const flush = vi.spyOn(WindowBook.prototype, 'flush').mockRejectedValue(new Error('No space left'));
  const tidy = vi.spyOn(WindowBook.prototype, 'tidy').mockImplementation(() => {
    throw new Error('No space left');
  });
  onTestFinished(() => vi.restoreAllMocks());
  await expect(call('ImportWindows', { kind: 'card', rows })).rejects.toThrow();
  await expect.poll(problems, SOON).toContain('cannot be stored');
  flush.mockRestore();
  await call('ImportWindows', { kind: 'card', rows });
  await expect.poll(problems, SOON).toContain('could not be compacted');
  expect(problems()).not.toContain('cannot be stored');
  tidy.mockRestore();
});
