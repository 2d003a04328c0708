import { describe, expect, test } from 'vitest';
import type { Label } from '../../../src/member/labels/label-book.ts';
import { isNotJudging } from '../../../src/member/labels/member-skill.ts';
import { MemberTally } from '../../../src/member/labels/member-tally.ts';
import { PassedRecords } from '../../../src/member/labels/passed-records.ts';
import { seeded } from '../../support/random.ts';

const NAMES = ['alice', 'bob', 'carol', 'dave'];
/** The qualities, shares and orders of votes below repeat after 24 seeds. */
const SEEDS = Array.from({ length: 24 }, (_, i) => i + 1);
type Verdict = Label['votes'][number][1];

interface World {
  /** `approved`: only approved records get a label. `chargebacks`: only the bad ones among these. */
  readonly labels: 'all' | 'approved' | 'chargebacks';
  /** The distance between the scores of good and bad records, in standard deviations. */
  readonly quality: number;
  /** The share of a score's variance that all models have in common. */
  readonly shared: number;
  /** Dave's vote, in place of his model's. */
  readonly dave?: (badLabels: number, coin: boolean) => Verdict | undefined;
}

/** Four members vote by thresholds that differ a little. A decision keeps only the votes up to three approvals or two rejections. */
function* flaggedIn({ labels, quality, shared, dave }: World, seed: number): Generator<string[]> {
  const random = seeded(seed);
  const uniform = () => (random.below(2 ** 30) + 0.5) / 2 ** 30;
  const normal = () => Math.sqrt(-2 * Math.log(uniform())) * Math.cos(2 * Math.PI * uniform());
  const abstains = seed % 5 === 0 ? 0 : 0.3;
  const thresholds = NAMES.map(() => 2.1 + 0.4 * uniform());
  const [tally, passed] = [new MemberTally(), new PassedRecords({ getMeta: () => undefined, setMeta: () => {} })];
  for (let number = 0, badLabels = 0; ; number++) {
    const [isBad, common] = [random.chance(300), normal()];
    // In half of the runs, Dave's vote always comes last.
    const cast = (seed % 2 === 0 ? random.shuffled([0, 1, 2, 3]) : [0, 1, 2, 3]).map((member) => {
      const score = quality * Number(isBad) + Math.sqrt(shared) * common + Math.sqrt(1 - shared) * normal();
      const over = score - thresholds[member]!;
      const own = over > 0 ? 'REJECT' : over > -abstains ? 'ABSTAIN' : 'APPROVE';
      return [NAMES[member]!, (member === 3 && dave?.(badLabels, random.chance(500))) || own, 0.9] as const;
    });
    passed.add(cast);
    const votes: typeof cast = [];
    const count = (verdict: Verdict) => votes.filter((vote) => vote[1] === verdict).length;
    for (const vote of cast) if (count('APPROVE') < 3 && count('REJECT') < 2) votes.push(vote);
    if ((labels !== 'all' && count('APPROVE') < 3) || (labels === 'chargebacks' && !isBad)) continue;
    tally.add({ id: String(number), votes, reject: isBad });
    if (!isBad) continue;
    badLabels++;
    yield NAMES.filter((name) => tally.of(name).skills.some((each) => isNotJudging(each, passed.of(name))));
  }
}

/** The members that are ever flagged within so many bad labels. */
function everFlagged(world: World, seed: number, badLabels: number): string[] {
  return [...new Set([...flaggedIn(world, seed).take(badLabels)].flat())];
}

describe.each(['all', 'approved', 'chargebacks'] as const)('with labels of the sort %s', (labels) => {
  test.each([0.7, 1])('the member that approves everything is flagged within 50 bad labels (%f shared)', (shared) => {
    const world = { labels, quality: 3, shared, dave: () => 'APPROVE' as const };
    for (const seed of SEEDS.slice(0, 10)) expect(everFlagged(world, seed, 50), `seed ${seed}`).toEqual(['dave']);
  });

  test('no honest member is flagged in 24 runs, whether the models are weak or good, alike or not', () => {
    for (const seed of SEEDS) {
      const world = { labels, quality: [1.2, 2, 3][seed % 3]!, shared: [0, 0.5, 0.9, 1][(seed >> 1) % 4]! };
      expect(everFlagged(world, seed, 150), `seed ${seed}`).toEqual([]);
    }
  });

  test('a member that rejects everything gets nobody else flagged', () => {
    const world = { labels, quality: 2, shared: 0.7, dave: () => 'REJECT' as const };
    for (const seed of SEEDS.slice(0, 10)) expect(['', 'dave']).toContain(everFlagged(world, seed, 150).join());
  });

  test('a member that stops judging after 300 bad labels is flagged within 50 more', () => {
    const world = { labels, quality: 3, shared: 0.7, dave: (bad: number) => (bad >= 300 ? 'APPROVE' : undefined) };
    for (const seed of SEEDS.slice(0, 5)) expect(everFlagged(world, seed, 350)).toEqual(['dave']);
  });
});

test('a member that votes at random is flagged if good records are labelled too', () => {
  const dave = (_: number, coin: boolean) => (coin ? 'APPROVE' : 'REJECT');
  for (const seed of [2, 4, 6, 8, 10])
    expect(everFlagged({ labels: 'all', quality: 3, shared: 0.7, dave }, seed, 500)).toEqual(['dave']);
});

test('missing votes and findings count for no share, and a corrected label changes sides', () => {
  const tally = new MemberTally();
  const votes = NAMES.slice(0, 3).map((name) => [name, 'REJECT', 1] as const);
  const withDave = [...votes, ['dave', 'APPROVE', 1] as const];
  for (let i = 0; i < 60; i++) tally.add({ id: `a${i}`, votes, reject: true });
  for (let i = 0; i < 60; i++) tally.add({ id: `b${i}`, votes: withDave, reject: true, isFinding: true });
  expect(tally.of('dave')).toMatchObject({ bad: 0, skills: [{ skill: 'unseen' }] });
  for (let i = 0; i < 30; i++) tally.add({ id: `c${i}`, votes: withDave, reject: true });
  expect(tally.of('dave')).toMatchObject({ bad: 30, caught: 0, skills: [{ skill: 'none' }] });
  for (let i = 0; i < 30; i++) tally.add({ id: `c${i}`, votes: withDave, reject: false, was: { reject: true } });
  expect(tally.of('dave')).toMatchObject({ bad: 0, good: 30, refused: 0, skills: [{ skill: 'unseen' }] });
  expect(tally.of('alice')).toMatchObject({ bad: 60, caught: 60, good: 30, refused: 30 });
});

test('a member that alone approved good records is not flagged by chargebacks that all members missed', () => {
  const [tally, passed] = [new MemberTally(), new PassedRecords({ getMeta: () => undefined, setMeta: () => {} })];
  const add = (count, letters, reject) => {
    const votes = NAMES.map((name, i) => [name, letters[i] === 'R' ? 'REJECT' : 'APPROVE', 1] as const);
    for (let i = 0; i < count; i++) {
      passed.add(votes, 'loan');
      if (reject !== undefined) tally.add({ id: `${letters}${i}`, kind: 'loan', votes, reject });
    }
  };
  const isFlagged = () => isNotJudging(tally.of('dave').skills[0], passed.of('dave', 'loan'));
  add(40, 'RRRA', false);
  add(55, 'AAAA', true);
  expect(isFlagged()).toBe(false);
  add(20, 'RRRA', undefined);
  expect(isFlagged()).toBe(true);
  passed.add(
    NAMES.map((name) => [name, 'REJECT']),
    'lease',
  );
  for (let i = 0; i < 60; i++)
    tally.add({ id: `l${i}`, kind: 'lease', votes: NAMES.map((name) => [name, 'REJECT', 1]), reject: true });
  expect(isFlagged()).toBe(true);
});
