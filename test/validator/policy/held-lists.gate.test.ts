import { join } from 'node:path';
import { expect, test } from 'vitest';
import { RecordReader } from '../../../src/records/reader.ts';
import { Unusable } from '../../../src/records/values.ts';
import { computeField } from '../../../src/records/windows/computed-fields.ts';
import { testOf } from '../../../src/records/windows/filter.ts';
import { readWindowSets } from '../../../src/records/windows/window-set.ts';
import { loadPolicy } from '../../../src/validator/policy/policy.ts';
import { openRules, rulebookOf } from '../../../src/validator/policy/rules.ts';
import { folderWith } from '../../cli/plugins/files.ts';

const RANK = { approve: 0, none: 1, review: 1, reject: 1, veto: 2 };

async function open(rules, entries, windows = []) {
  const settings = { rules: { pay: rules }, lists: { known: { entries, holds: 'ids' } } };
  return (await openRules(settings, {}, windows)).rulebook;
}

/** The rulebook after a reload for each further version, with failed tests. */
async function held(rules, [first, ...versions], windows = []) {
  let present = await open(rules, first);
  for (const entries of versions) {
    const next = await open(rules, entries, windows);
    present = await rulebookOf(next.rules, next.listsHeldWith(present), { windows, schemas: new Map() });
  }
  return present;
}

function verdictOf(rulebook, data) {
  const item = { kind: 'pay', data };
  if (rulebook.vetoOn(item)) return 'veto';
  const { verdict = 'none', failed } = rulebook.judge(item) ?? {};
  return failed && verdict === 'approve' ? 'none' : verdict;
}

test('a held list lets no record get further than one of its versions does', async () => {
  const versions = [
    ['BOTH', 'GONE'],
    ['BOTH', 'NEW'],
  ];
  const ids = ['BOTH', 'GONE', 'NEW', 'NONE', 'gone', 'new'];
  const conditions = [
    'a in known',
    '!(a in known)',
    'a in known && !(b in known)',
    '(a in known) == (b in known)',
    '[a, b].exists(x, x in known)',
    '(a in known ? 1 : 2) > 1',
  ];
  const verdicts = ['approve', 'review', 'reject', 'veto'];
  for (const when of conditions)
    for (const verdict of verdicts)
      for (const otherwise of verdicts.filter((each) => each !== verdict)) {
        const rules = [{ when, verdict }, { otherwise }];
        const both = await held(rules, versions);
        const singles = await Promise.all(versions.map((entries) => open(rules, entries)));
        for (const data of ids.flatMap((a) => ids.map((b) => ({ a, b })))) {
          const alone = singles.map((rulebook) => verdictOf(rulebook, data));
          const label = JSON.stringify([rules, data]);
          expect(RANK[verdictOf(both, data)], label).toBeGreaterThanOrEqual(
            Math.max(...alone.map((each) => RANK[each])),
          );
          if (Object.values(data).every((id) => ['BOTH', 'NONE'].includes(id)))
            expect(verdictOf(both, data), label).toBe(alone[0]);
        }
      }
});

test.each([
  ['a in known', 'reject', 'approve'],
  ['!(a in known)', 'reject', 'approve'],
  ['a in known', 'approve', 'reject'],
])('a changed entry is rejected under %s: %s, otherwise %s', async (when, verdict, otherwise) => {
  const rulebook = await held([{ when, verdict }, { otherwise }], [['GONE'], ['NEW']]);
  expect(['GONE', 'NEW'].map((a) => verdictOf(rulebook, { a }))).toEqual(['reject', 'reject']);
});

test('a held list keeps the last version that has passed, and the seven newest', async () => {
  const ids = Array.from({ length: 12 }, (_, i) => `S-${i}`);
  const rules = [{ when: 'a in known', verdict: 'veto' }, { otherwise: 'approve' }];
  const rulebook = await held(
    rules,
    ids.map((id) => [id]),
  );
  expect(ids.filter((a) => verdictOf(rulebook, { a }) === 'approve')).toEqual(['S-1', 'S-2', 'S-3']);
});

test('the pseudonyms of a held list stop its new and its removed entries', async () => {
  const kind = 'masked.pay';
  const schema = JSON.stringify({ type: 'object', properties: { a: { type: 'string' } } });
  const files = {
    schemas: { [kind]: join(folderWith({ 's.json': schema }), 's.json') },
    masks: { [kind]: { shared: ['a'] } },
  };
  const rules = { [kind]: [{ when: 'a in known', verdict: 'reject' }, { otherwise: 'approve' }] };
  const load = (entries) =>
    loadPolicy({ ...files, rules, lists: { known: { entries, holds: 'ids' } } }, undefined, undefined, 'throwaway');
  const present = await load(['GONE']);
  const next = await load(['NEW']);
  const rulebook = await rulebookOf(next.rulebook.rules, next.rulebook.listsHeldWith(present.rulebook), next);
  const judged = (a) => rulebook.judge(next.schemas.get(kind).mask.apply({ kind, data: { a } }, 8000).record).verdict;
  expect(['GONE', 'NEW', 'NONE'].map(judged)).toEqual(['reject', 'reject', 'approve']);
});

test('a computed field and a filter of a window are unknown for a changed entry', async () => {
  const file = {
    kind: 'pay',
    fields: { trusted: 'a in known' },
    windows: { visits: { by: 'b', over: '1h', value: 'count', where: 'a in known' } },
  };
  const sets = await readWindowSets([join(folderWith({ 'windows.json': JSON.stringify(file) }), 'windows.json')]);
  await held(
    [{ otherwise: 'approve' }],
    [
      ['BOTH', 'GONE'],
      ['BOTH', 'NEW'],
    ],
    sets,
  );
  const read = (a) => new RecordReader([]).of({ kind: 'pay', data: { a, b: 'B' } });
  const filter = testOf(sets[0].windows[0].where);
  expect(computeField(sets[0], 'trusted', read('BOTH'))).toBe(true);
  expect(filter(read('NONE'))).toBe(false);
  for (const id of ['GONE', 'NEW']) {
    expect(computeField(sets[0], 'trusted', read(id))).toBeInstanceOf(Unusable);
    expect(filter(read(id))).toContain('has entered or left its list');
  }
});
