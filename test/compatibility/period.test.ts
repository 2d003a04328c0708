/** The file of a period in format 1, and the changes that a lying member could make to it. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { MAX_LINE_LENGTH } from '../../src/client/period/lines.ts';
import { linesOf, openVerifier } from '../../src/verify.ts';
import { signedGenesis } from '../support/signed.ts';

const fixture = (name) => readFileSync(new URL(`fixtures/period-1/${name}`, import.meta.url));
const genesis = JSON.parse(fixture('genesis.json').toString());
const checkpoint = JSON.parse(fixture('checkpoint.json').toString());
const LINES = fixture('period.jsonl').toString().split('\n').slice(0, -1);
const { since, until } = JSON.parse(LINES[0]);
const placeOf = (text) => LINES.findIndex((line) => line.includes(text));
/** The places of a decision in the sealed segment, and of one in a commit without a seal. */
const PLACES = { sealed: placeOf('"key":"bad"'), unsealed: placeOf('"key":"late"') };

async function check(lines, options = {}, trusted = {}) {
  const decisions = [];
  const verifier = await openVerifier(genesis, trusted);
  const period = await verifier.verifyPeriod(lines, { ...options, onDecision: (each) => decisions.push(each) });
  return { ...period, rows: decisions.map(period.withRuling) };
}

const codeOf = (...args) =>
  check(...args).then(
    () => 'VERIFIED',
    ({ code }) => code,
  );
const rewritten = (place, change) => LINES.with(place, JSON.stringify(change(JSON.parse(LINES[place]))));

test('a period of format 1 verifies, also against its checkpoint', async () => {
  const period = await check(LINES, {}, { checkpoint });
  expect(period).toMatchObject({
    since,
    until,
    endsEarly: false,
    withoutRecord: { count: 2 },
    others: { amendments: 2 },
  });
  expect(period.rows).toHaveLength(period.decisions + 2);
  expect(period.rows.filter(({ record }) => record === undefined).map(({ act }) => act)).toEqual([
    undefined,
    undefined,
  ]);
  expect(period.rows.find(({ record }) => record?.key === 'no')).toMatchObject({ act: 'NO', ruling: 'REJECT' });
  expect(period.rows.find(({ record }) => record?.key === 'late').votes).toBeUndefined();
});

test('a byte order mark, carriage returns, empty lines and small pieces change nothing', async () => {
  const bytes = Buffer.from(`\ufeff${LINES.join('\r\n')}\r\n\r\n`);
  const pieces = Array.from({ length: Math.ceil(bytes.length / 7) }, (_, i) => bytes.subarray(7 * i, 7 * i + 7));
  expect((await check(linesOf(ReadableStream.from(pieces)))).rows).toEqual((await check(LINES)).rows);
});

test.each(Object.entries(PLACES))(
  'a changed %s decision is refused, and the error names its line',
  async (_, place) => {
    const changes = [
      (line) => ({ ...line, record: { ...line.record, data: { score: 1 } } }),
      (line) => ({ ...line, accepted: !line.accepted }),
      (line) => ({ ...line, decision: 'CONFLICT' }),
      (line) => ({ ...line, votes: [{ validator: 'bob', verdict: 'APPROVE' }] }),
    ];
    for (const change of changes)
      await expect(check(rewritten(place, change))).rejects.toMatchObject({
        code: 'PERIOD_CHANGED',
        data: { line: place + 1 },
      });
    const twice = LINES[place].replace('{"data":{', '{"data":{"score":1,');
    expect(await codeOf(LINES.with(place, twice))).toBe('PERIOD_CHANGED');
  },
);

test.each(Object.entries(PLACES))('a %s decision cannot be moved in time, or out of the period', async (_, place) => {
  expect(await codeOf(rewritten(place, (line) => ({ ...line, decideTime: since })))).toBe('PERIOD_CHANGED');
  expect(await codeOf(rewritten(place, ({ entry, leaf }) => ({ entry, leaf })))).toBe('PERIOD_CHANGED');
});

test.each(Object.entries(PLACES))(
  'a withheld %s record makes the period incomplete, and cannot pass as an amendment',
  async (_, place) => {
    const withheld = ({ record: _record, salt: _salt, expireTime: _time, entry, leaf, ...facts }, head) => ({
      ...facts,
      head,
      entry,
      leaf,
    });
    await expect(check(rewritten(place, withheld))).rejects.toMatchObject({
      code: 'PERIOD_INCOMPLETE',
      data: { period: { withoutRecord: { count: 3 } } },
    });
    const { head } = JSON.parse(LINES[placeOf('"head"')]);
    expect(await codeOf(rewritten(place, (line) => withheld(line, head)))).toBe('PERIOD_CHANGED');
  },
);

test('the first line cannot claim a longer period than the proofs show', async () => {
  expect(await codeOf(rewritten(0, (line) => ({ ...line, since: '2020-01-01T00:00:00.000Z' })))).toBe('PERIOD_CHANGED');
  const unsealed = LINES.toSpliced(2, placeOf('{"seal"') - 1);
  expect(await codeOf(unsealed)).toBe('PERIOD_GAP');
});

test('a writer that stops at a seal proves only a shorter period, which an auditor can refuse', async () => {
  const sealed = LINES.slice(0, placeOf('{"seal"') + 1);
  const end = JSON.stringify({ end: { commit: Number(checkpoint.range.split('-')[1]), epoch: 1 } });
  const period = await check([...sealed, end]);
  expect(period.endsEarly).toBe(true);
  expect(Date.parse(period.until)).toBeLessThan(Date.parse(until));
  expect(await codeOf([...sealed, end], { untilMs: Date.parse(until) })).toBe('PERIOD_SHORT');
  expect(await codeOf(LINES, { sinceMs: Date.parse(since) - 1 })).toBe('PERIOD_SHORT');
  expect(await codeOf(LINES, { untilMs: Number.NaN })).toBe('PERIOD_SHORT');
});

test('commits without their certificate prove nothing', async () => {
  expect(await codeOf(LINES.toSpliced(-2, 1))).toBe('PERIOD_GAP');
});

test('a seal that does not lead to the checkpoint is refused', async () => {
  expect(await codeOf(LINES, {}, { checkpoint: { ...checkpoint, root: '0'.repeat(64) } })).toBe('PROOF_UNCOVERED');
});

test('another network, another version, an empty file and an endless line each have their code', async () => {
  await expect((await openVerifier(signedGenesis)).verifyPeriod(LINES)).rejects.toMatchObject({ code: 'PERIOD_CHAIN' });
  expect(await codeOf(rewritten(0, (line) => ({ ...line, version: 2 })))).toBe('PERIOD_VERSION');
  expect(await codeOf([])).toBe('PERIOD_CUT');
  function* endless() {
    for (;;) yield new Uint8Array(MAX_LINE_LENGTH / 4).fill(0x61);
  }
  expect(await codeOf(linesOf(endless()))).toBe('PERIOD_FORMAT');
});
