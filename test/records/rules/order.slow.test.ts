import { expect, test } from 'vitest';
import { Rulebook } from '../../../src/records/rules/rulebook.ts';
import { parseWindowSet } from '../../../src/records/windows/window-set.ts';
import { loadList } from '../../../src/validator/policy/lists.ts';
import { seeded } from '../../support/random.ts';
import { draws, ENTRIES } from './hex-draws.ts';

const lists = new Map([['listed', await loadList('listed', { entries: ENTRIES, holds: 'ids' }, [], [])]]);

test.each(['&&', '||'])('the order of A %s B never changes a vote', async (operator) => {
  const { part, by, data } = draws(seeded(Number(process.env.SEED ?? 1)));
  const seen = { fired: 0, failed: 0, silent: 0 };
  for (let i = 0; i < Number(process.env.ORDER_RULES ?? 300); i++) {
    const parts = [part(), part()];
    const rules = ['reject', 'approve'].flatMap((verdict) =>
      [parts, parts.toReversed()].map((each, place) => {
        return { kind: 'call', name: `${verdict} ${place}`, when: each.join(` ${operator} `), verdict };
      }),
    );
    const set = parseWindowSet({ kind: 'call', windows: { seen: { by: by(), over: '1h', value: 'count' } } });
    const rulebook = await Rulebook.of(rules, lists, [set]);
    for (let trial = 0; trial < 30; trial++) {
      const record = { kind: 'call', data: data() };
      const { fired = [], failed = [] } = rulebook.judge(record) ?? {};
      const results = rules.map(({ name }) => {
        if (fired.includes(name)) return 'fired';
        return failed.some((each) => each.name === name) ? 'failed' : 'silent';
      });
      if (results[0] !== results[1] || results[2] !== results[3])
        expect.fail(JSON.stringify({ parts, by: set.windows[0].by, record, results }));
      seen[results[2]]++;
    }
  }
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(200);
});
