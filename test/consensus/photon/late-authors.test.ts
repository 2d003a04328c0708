import { expect, test } from 'vitest';
import { Horizon } from '../../../src/consensus/horizon.ts';
import { DEFAULT_LOCAL_PARAMETERS } from '../../../src/consensus/options.ts';
import { Mempool } from '../../../src/consensus/photon/mempool.ts';
import { Pacemaker } from '../../../src/consensus/photon/pacemaker.ts';
import { Photon } from '../../../src/consensus/photon/photon.ts';
import { Dag } from '../../../src/consensus/prism/dag.ts';
import { withHiddenHistory } from '../../../src/consensus/prism/hidden-history.ts';
import { Wave } from '../../../src/consensus/wave.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { leaderSchedule } from '../../../src/protocol/committee/committee.ts';
import { LATE_TRY_ROUNDS } from '../../../src/protocol/constants.ts';
import type { AuthorIndex, Ref, VerifiedBlock } from '../../../src/protocol/types.ts';
import { makeBlock, makeCommittee, ownFirst } from '../../support/chain.ts';

const kernels = loadKernels({ kind: 'twin' });
const four = makeCommittee(kernels, { validators: 4 });
const committee = { ...four, parameters: { ...four.parameters, leadersPerRound: 4 } };
const ALL = [0, 1, 2, 3];
const TIMEOUT_MS = 100;

/** The DAG and the pacemaker of validator 0. */
class Bench {
  readonly #dag = new Dag(kernels, committee);
  readonly pacemaker: Pacemaker;
  readonly #rounds: Ref[][] = [[...committee.genesisRefs]];

  constructor(schedule = leaderSchedule(kernels, committee), rules = committee.rules) {
    const local = { ...DEFAULT_LOCAL_PARAMETERS, leaderTimeoutMs: TIMEOUT_MS };
    this.pacemaker = new Pacemaker(this.#dag, { ...committee, rules }, schedule, local);
  }

  get round(): number {
    return this.#rounds.length - 1;
  }

  /** Adds a round, in which no other author links `missed`. */
  add({ missed = -1, authors = ALL, commits = true } = {}): void {
    this.#rounds.push([]);
    for (const author of authors) this.#addBlock(author, missed);
    this.pacemaker.ownRoundIs(this.round);
    if (commits) this.pacemaker.committed();
  }

  /** Adds a round without one author. Returns a function that adds its block. */
  addWithout(absent: number, missed = -1): () => void {
    this.add({ missed, authors: ALL.filter((author) => author !== absent) });
    return () => this.#addBlock(absent, missed);
  }

  #addBlock(author: number, missed: number): void {
    const linked = this.#rounds.at(-2)!.filter((ref) => ref.author === author || ref.author !== missed);
    const block = makeBlock(kernels, committee, this.round, author, { parents: ownFirst(linked, author) });
    this.#rounds.at(-1)!.push(block.ref);
    this.#dag.admit(block as unknown as VerifiedBlock);
  }

  addUpTo(round: number, options: Parameters<Bench['add']>[0] = {}): this {
    while (this.round < round) this.add(options);
    return this;
  }

  /** The time for which the next own block would wait, in milliseconds. */
  waitMs(nowMs: number): number {
    const situation = { round: this.round + 1, need: true, onlyOpinionsMissing: false, forming: false, jumping: false };
    const advice = this.pacemaker.advise(nowMs, situation);
    return advice.create ? 0 : advice.wakeAtMs - nowMs;
  }

  /** For each author, the number of rounds between this node's next block and the block that it links. */
  parentDepths(): number[] {
    const photon = new Photon({
      kernels,
      committee,
      self: 0 as AuthorIndex,
      modelId: new Uint8Array(32),
      dag: this.#dag,
      wave: new Wave(),
      horizon: new Horizon(kernels, committee),
      mempool: new Mempool(new Uint8Array(16)),
      passesOver: (author, round) => this.pacemaker.passesOver(author, round),
    });
    photon.resume(photon.record, this.#rounds.at(-1)![0]!);
    return photon.build(this.round + 1, 0, false).header.parents.map(({ round }) => this.round + 1 - round);
  }
}

const withLateAuthor = (): Bench => new Bench().addUpTo(6, { missed: 3 });

test('an author is late after three blocks without a quorum of links', () => {
  expect(new Bench().addUpTo(5, { missed: 3 }).pacemaker.lateAuthors).toEqual([]);
  expect(withLateAuthor().pacemaker.lateAuthors).toEqual([3]);
});

test('an author that misses every third round is never late', () => {
  const bench = new Bench();
  while (bench.round < 30) bench.add({ missed: bench.round % 3 === 1 ? 3 : -1 });
  expect(bench.pacemaker.lateAuthors).toEqual([]);
});

test('late authors have at most f of the stake, and the first one keeps its place', () => {
  const bench = withLateAuthor();
  for (let round = 7; round < 16; round++) {
    expect(bench.addUpTo(round, { missed: 1 }).pacemaker.lateAuthors).toEqual([3]);
  }
});

test('a late author is not awaited, and its block is linked one round later', () => {
  expect(withLateAuthor().parentDepths()).toEqual([1, 1, 1, 2]);
  expect(
    withLateAuthor()
      .addUpTo(7, { missed: 3, authors: [0, 1, 2] })
      .waitMs(0),
  ).toBe(0);
});

test("a late author's block is linked at once if the quorum needs it", () => {
  expect(
    withLateAuthor()
      .addUpTo(7, { authors: [0, 1, 3] })
      .parentDepths(),
  ).toEqual([1, 1, 2, 1]);
});

test('a late author is linked as usual in the round of a try, and only links there clear its score', () => {
  expect(withLateAuthor().addUpTo(LATE_TRY_ROUNDS).parentDepths()).toEqual([1, 1, 1, 1]);
  const bench = withLateAuthor().addUpTo(LATE_TRY_ROUNDS + 2);
  expect(bench.pacemaker.lateAuthors).toEqual([3]);
  expect(bench.addUpTo(LATE_TRY_ROUNDS + 3).pacemaker.lateAuthors).toEqual([]);
  expect(withLateAuthor().addUpTo(LATE_TRY_ROUNDS + 3, { missed: 3 }).pacemaker.lateAuthors).toEqual([3]);
});

test.for([
  [3, LATE_TRY_ROUNDS, 20],
  [3, LATE_TRY_ROUNDS - 1, 0],
  [2, LATE_TRY_ROUNDS, 0],
])(
  'under rules %i, a late author is awaited in round %i for %i ms, if a round takes 60 ms',
  ([rules, round, waitMs]) => {
    const bench = new Bench(undefined, rules).addUpTo(round - 1, { missed: 3 });
    for (const nowMs of [0, 480]) bench.pacemaker.created(nowMs);
    expect(bench.pacemaker.roundMs).toBe(60);
    bench.add({ missed: 3, authors: [0, 1, 2] });
    expect(bench.waitMs(500)).toBe(waitMs);
    expect(bench.waitMs(500 + waitMs)).toBe(0);
  },
);

test('a wait for a block that the quorum without late authors needs costs less patience', () => {
  /** Validator 2 comes just before the timeout in one round. Returns how long it is awaited in the next. */
  const secondWaitMs = (bench: Bench): number => {
    const arrive = bench.addWithout(2);
    bench.waitMs(0);
    bench.waitMs(TIMEOUT_MS - 10);
    arrive();
    bench.addWithout(2);
    return bench.waitMs(TIMEOUT_MS - 10);
  };
  expect(secondWaitMs(new Bench().addUpTo(6))).toBe(19);
  expect(secondWaitMs(withLateAuthor())).toBe(91);
});

test('beside a late author, a liar stretches rounds no more than its budget allows', () => {
  const QUORUM_MS = 10;
  const bench = new Bench(undefined, 3).addUpTo(6, { missed: 3 });
  const waits = [];
  for (let nowMs = 0; bench.round < 90; nowMs += QUORUM_MS) {
    // The late author misses each of its tries.
    const arrive = bench.addWithout(2, bench.round % LATE_TRY_ROUNDS === 0 ? 3 : -1);
    const sinceMs = nowMs;
    while (nowMs - sinceMs < TIMEOUT_MS - 1 && bench.waitMs(nowMs) > 0) nowMs++;
    waits.push(nowMs - sinceMs);
    arrive();
    bench.waitMs(nowMs);
    bench.pacemaker.created(nowMs);
  }
  expect(bench.pacemaker.lateAuthors).toEqual([3]);
  // Once the saved budget is spent, the liar gets half of the time.
  expect(new Set(waits.slice(-20))).toEqual(new Set([QUORUM_MS]));
});

test('after eight rounds without a commit, late authors are awaited and linked', () => {
  const stalled = (): Bench => withLateAuthor().addUpTo(14, { missed: 3, commits: false });
  expect(stalled().parentDepths()).toEqual([1, 1, 1, 1]);
  expect(
    stalled()
      .addUpTo(15, { authors: [0, 1, 2], commits: false })
      .waitMs(0),
  ).toBe(TIMEOUT_MS);
});

test("the answer to a request for a block does not carry a late author's whole chain", () => {
  const dag = new Dag(kernels, committee);
  let [older, below] = [committee.genesisRefs, committee.genesisRefs];
  for (let round = 1; round <= 20; round++) {
    const blocks = ALL.map((author) => {
      const parents = author === 3 ? below : below.with(3, older[3]!);
      return makeBlock(kernels, committee, round, author, { parents: ownFirst(parents, author) });
    });
    for (const block of blocks) dag.admit(block as unknown as VerifiedBlock);
    [older, below] = [below, blocks.map(({ ref }) => ref)];
  }
  const sent = withHiddenHistory(dag, dag.newestOf(3)!, committee.validity, 64);
  expect(sent.map(({ block }) => block.ref.round)).toEqual([20, 19]);
});

test('with one leader, an author is late only if the blocks that it leads with are missed', () => {
  const schedule = leaderSchedule(kernels, { ...four, parameters: { ...four.parameters, leadersPerRound: 1 } });
  const bench = new Bench(schedule).addUpTo(1);
  while (bench.round < 40) {
    bench.add({ missed: schedule.leaders(bench.round).includes(3) ? -1 : 3 });
    expect(bench.pacemaker.lateAuthors).toEqual([]);
  }
  expect(bench.addUpTo(80, { missed: 3 }).pacemaker.lateAuthors).toEqual([3]);
});
