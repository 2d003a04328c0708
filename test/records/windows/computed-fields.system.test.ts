import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { runPq } from '../../cli/members.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { minutesAgo, policyNode } from '../policy-node.ts';

const SOON = { timeout: 30_000, interval: 10 };
const APPROVING = { card: [{ otherwise: 'approve' }] };

test('windows over computed fields hold through imports, restarts, refills, a new list and a new expression', async () => {
  const [home, folder] = [temporaryDirectory(), temporaryDirectory()];
  async function start(rate, exchanges) {
    const fields = {
      domain: 'mail.split("@")[1]',
      eur: `currency == "USD" ? amount * ${rate} : amount`,
      listed: 'payee in exchanges',
      share: 'eur / spent',
    };
    const windows = {
      spent: { by: 'domain', over: '1d', value: 'sum(eur)' },
      to_exchanges: { by: 'domain', over: '1d', value: 'count', where: 'listed' },
      all: { by: 'domain', over: '1d', value: 'count' },
    };
    const set = { kind: 'card', time: 'time', late: '1h', fields, windows };
    const started = await policyNode({
      watched: ['spent', 'share'],
      home,
      windows: [set],
      lists: { exchanges },
      rules: APPROVING,
    });
    const shown = () => started.call('ShowWindows', { kind: 'card', data: { domain: 'a.example' } });
    await expect.poll(() => shown().then(JSON.stringify), SOON).not.toContain('NOT_FILLED');
    return { ...started, values: async () => (await shown()).windows.map(({ value }) => value) };
  }
  let running = await start(0.5, ['X']);
  async function importRows(rows, ...flags) {
    writeFileSync(join(folder, 'rows.csv'), `ref,time,mail,payee,amount,currency\n${rows.join('\n')}\n`);
    return runPq(folder, ['windows', 'import', 'rows.csv', '--api', running.node.api, ...flags]);
  }
  const keyed = [`k1,${minutesAgo(50)},ada@a.example,X,20,USD`, `k2,${minutesAgo(40)},bea@a.example,Y,10,EUR`];
  const keyless = [`,${minutesAgo(30)},cy@a.example,Y,10,EUR`];
  const broken = await importRows([...keyed, `k3,${minutesAgo(35)},nobody,X,1,EUR`], '--key', 'ref');
  expect(broken.stdout + broken.stderr).toMatch(/domain is unknown.*so none was/s);
  expect(await importRows(keyed, '--key', 'ref')).toMatchObject({ code: 0 });
  expect(await importRows(keyless)).toMatchObject({ code: 0 });

  const data = { time: minutesAgo(1), mail: 'di@a.example', payee: 'X', amount: 20, currency: 'USD' };
  expect(await running.act({ ...data, domain: 'b.example', eur: 0, listed: false, share: 0 }, 'k4')).toBe('YES');
  expect(running.seen.at(-1)).toMatchObject({ domain: 'a.example', eur: 10, listed: true, spent: 40, share: 0.25 });
  await expect.poll(running.values, SOON).toEqual([40, 2, 4]);

  // Each record has counted by the list of its moment, and the same rows are still known.
  await running.node.stop();
  running = await start(0.5, ['X', 'Y']);
  await importRows(keyed, '--key', 'ref');
  await importRows(keyless);
  expect(await running.values()).toEqual([40, 2, 4]);

  await running.node.stop();
  running = await start(2, ['X', 'Y']);
  expect(await running.values()).toEqual([100, 2, 4]);

  await running.node.stop();
  rmSync(homePaths(home).windows, { recursive: true });
  running = await start(2, ['X', 'Y']);
  expect(await running.values()).toEqual([100, 4, 4]);
}, 120_000);

test('a model reads a field of a file without windows, and a vote is explained after the expression has changed', async () => {
  const home = temporaryDirectory();
  const model = { kind: 'card', input: ['ratio'], weights: [10] };
  const start = (ratio, bias = -10) =>
    policyNode({ home, models: [{ ...model, bias }], windows: [{ kind: 'card', fields: { ratio } }] });
  const first = await start('amount / income');
  expect(await first.act({ amount: 1, income: 10 })).toBe('YES');
  expect(await first.act({ amount: 1, income: 0, ratio: 0 })).toBe('KIND_UNJUDGED');
  const { id, act } = await first.node.propose({ kind: 'card', data: { amount: 30, income: 10, ratio: 0 } });
  expect(act).toBe('NO');
  const before = await first.call('Explain', { id });
  expect(before.contributions).toMatchObject([{ value: '3' }]);
  await first.node.stop();
  // A field may change only together with its model.
  const second = await start('0 * amount', -9);
  expect((await second.call('Explain', { id })).contributions).toEqual(before.contributions);
}, 60_000);
