import { describe, expect, test } from 'vitest';
import { concatBytes, equalBytes } from '../../src/common/bytes.ts';
import { Focus } from '../../src/consensus/focus/focus.ts';
import { DEFAULT_LOCAL_PARAMETERS } from '../../src/consensus/options.ts';
import { laneOf } from '../../src/consensus/photon/lanes.ts';
import { Pacemaker } from '../../src/consensus/photon/pacemaker.ts';
import { Dag } from '../../src/consensus/prism/dag.ts';
import { isWhole, type OrderedCommit, Prism } from '../../src/consensus/prism/prism.ts';
import { createGenesis } from '../../src/home/new-genesis.ts';
import { OPINION } from '../../src/kernels/kernels.ts';
import { PassedRecords } from '../../src/member/labels/passed-records.ts';
import type { ArchiveContext } from '../../src/node/archive/context.ts';
import { LogRows } from '../../src/node/archive/log-copy.ts';
import { encodeRef } from '../../src/protocol/blocks/block.ts';
import { encodeCommit } from '../../src/protocol/blocks/commit.ts';
import { DecisionList } from '../../src/protocol/blocks/decisions.ts';
import { leaderSchedule } from '../../src/protocol/committee/committee.ts';
import { ALL_LEAD, parseGenesis } from '../../src/protocol/committee/genesis.ts';
import { applyUpgrade, emptyUpgrade } from '../../src/protocol/committee/upgrade.ts';
import { RECORD_KIND } from '../../src/protocol/constants.ts';
import type { AcceptedBlock, Commit, Ref, SignedBlock, VerifiedBlock } from '../../src/protocol/types.ts';
import {
  type BlockOptions,
  makeBlock,
  makeCommit,
  makeCommittee,
  makeFullRounds,
  makeGenesis,
  makeVote,
  ownFirst,
} from '../support/chain.ts';
import { driver, kernels, recordOf } from '../support/consensus-bench.ts';
import { keyedProposal, keysOfBody } from '../support/decisions.ts';
import { codeOf } from '../support/hostile.ts';
import { makeJoin } from '../support/upgrades.ts';

const parameters = { leadersPerRound: ALL_LEAD };
const committee = makeCommittee(kernels, { parameters });
const schedule = leaderSchedule(kernels, committee);
const START = committee.genesisTimeMs;
const HOUR_MS = 3_600_000;
const ALL = [0, 1, 2, 3];

const short = ({ round, author }: Ref): string => `${round}.${author}`;
const drawn = (round: number, authors = ALL): string[] =>
  schedule.leaders(round).flatMap((author) => (authors.includes(author) ? `${round}.${author}` : []));
const namesOf = ({ blocks }: OrderedCommit): string[] => blocks.map(({ ref }) => short(ref));

/** One validator's order and decisions. A block is named by its round and author. */
class Line {
  readonly dag = new Dag(kernels, committee);
  readonly prism: Prism;
  readonly focus = new Focus(kernels, committee, keysOfBody);
  readonly blocks = new Map<string, SignedBlock>();
  readonly commits: OrderedCommit[] = [];
  readonly decisions: string[] = [];

  constructor(maxBlocks?: number) {
    this.prism = new Prism(this.dag, committee, schedule, maxBlocks);
  }

  /** Adds blocks of `authors` that link the blocks of `linked` in the round before. */
  add(
    round: number,
    authors: readonly number[],
    linked = ALL,
    more: (author: number) => BlockOptions = () => ({}),
  ): void {
    const before = round === 1 ? committee.genesisRefs : linked.map((author) => this.ref(`${round - 1}.${author}`));
    this.take(
      authors.map((author) =>
        makeBlock(kernels, committee, round, author, { parents: ownFirst(before, author), ...more(author) }),
      ),
    );
  }

  take(blocks: readonly SignedBlock[]): void {
    for (const block of blocks) {
      this.blocks.set(short(block.ref), block);
      this.dag.admit(block as unknown as VerifiedBlock);
    }
    for (let next = this.prism.next(); next; next = this.prism.next()) {
      this.commits.push(next);
      for (const { decision } of this.focus.apply(next).decisions) this.decisions.push(`${next.index} ${decision}`);
    }
  }

  ref(name: string): Ref {
    return this.blocks.get(name)!.ref;
  }
}

describe('the order under rules 3', () => {
  test('a round that all members link is one commit at once, with its leaders in the drawn order', () => {
    const line = new Line();
    for (let round = 1; round <= 5; round++) {
      line.add(round, ALL);
      expect(line.commits).toHaveLength(round - 1);
    }
    expect(line.commits.map(namesOf)).toEqual([1, 2, 3, 4].map((round) => drawn(round)));
    expect(new Set(line.commits.map(({ leader }) => leader.author)).size).toBeGreaterThan(1);
    expect(line.commits.every(isWhole)).toBe(true);
  });

  test('without the link of one member, a round waits for certificates', () => {
    const line = new Line();
    line.add(1, ALL);
    line.add(2, [0, 1, 2]);
    expect(line.commits).toEqual([]);
    line.add(3, [0, 1, 2], [0, 1, 2]);
    expect(line.commits.map(namesOf)).toEqual([drawn(1)]);
  });

  test('a slot with a quorum against it is skipped only two rounds above it, and its block is ordered later', () => {
    const line = new Line();
    line.add(1, ALL);
    line.add(2, [0, 1, 2], [0, 1, 2]);
    line.add(2, [3]);
    expect(line.commits).toEqual([]);
    line.add(3, ALL);
    expect(line.commits.map(namesOf)).toEqual([drawn(1, [0, 1, 2]), ['1.3', ...drawn(2)]]);
  });

  test('a commit that is split goes on in the same way after commit sync has brought any of its parts', () => {
    const all = makeFullRounds(kernels, committee, 5).flat();
    const told = (commits: readonly OrderedCommit[]) =>
      commits.map((each) => [each.index, each.leader, each.timestampMs, namesOf(each)]);
    for (const most of [1, 3]) {
      const source = new Line(most);
      source.take(all);
      expect(source.commits.flatMap(namesOf)).toEqual([1, 2, 3, 4].flatMap((round) => drawn(round)));
      for (let taken = 1; taken < source.commits.length; taken++) {
        const line = new Line(most);
        const adopted = source.commits.slice(0, taken).map((each) => {
          return line.prism.adopt(each as unknown as Commit, each.blocks as unknown as VerifiedBlock[]).commit;
        });
        line.take(all);
        expect(told([...adopted, ...line.commits])).toEqual(told(source.commits));
      }
    }
  });
});

describe('the first round after a pause under rules 3', () => {
  /** An hour after round 1, member 0 proposes, and the others approve at once. `clocks`: their errors. */
  function afterPause(expiryMs: number, clocks = [0, 0, 0, 0]): Line {
    const line = new Line();
    const timestampOf = (author: number) => ({ timestampMs: START + HOUR_MS + clocks[author]! });
    line.add(1, ALL);
    line.add(2, [0], ALL, () => ({ ...timestampOf(0), payload: [keyedProposal(kernels, 1, [], START + expiryMs)] }));
    line.add(2, [1, 2, 3], ALL, (author) => ({ ...timestampOf(author), votes: [makeVote(line.ref('2.0'))] }));
    return line;
  }
  const now = () => ({ timestampMs: START + HOUR_MS });

  test('has the median time of its own blocks, and decides a new record in its commit', () => {
    const line = afterPause(HOUR_MS + 30_000, [5, 9, 7, -HOUR_MS]);
    line.add(3, ALL, ALL, now);
    expect(line.commits.map(({ timestampMs }) => timestampMs - START)).toEqual([1, HOUR_MS + 5]);
    expect(line.decisions).toEqual(['2 APPROVED']);
  });

  test('does not approve a record that expired during the pause', () => {
    const line = afterPause(30_000);
    line.add(3, ALL, ALL, now);
    expect([line.commits.length, line.decisions]).toEqual([2, []]);
  });

  test.each([
    ['approves a new record by the repeated votes', HOUR_MS + 30_000, ['3 APPROVED']],
    ['does not open an expired record', 30_000, []],
  ])('keeps the old time without a quorum of leaders, so that the next commit %s', (_, expiryMs, decisions) => {
    const line = afterPause(expiryMs);
    const blocks = ['2.0', '2.1'].map((name) => line.blocks.get(name) as unknown as AcceptedBlock);
    const commit = { index: 2, leader: blocks[1]!.ref } as Commit;
    const adopted = line.prism.adopt(commit, blocks as unknown as VerifiedBlock[]).commit;
    expect(adopted.timestampMs).toBe(START + 1);
    expect([line.focus.apply(adopted).decisions.length, line.focus.hasDeferred]).toEqual([0, true]);
    line.add(3, ALL, ALL, () => ({ ...now(), votes: [makeVote(line.ref('2.0'))] }));
    line.add(4, ALL, ALL, now);
    expect(line.decisions).toEqual(decisions);
  });
});

describe('an early vote', () => {
  const target = makeBlock(kernels, committee, 1, 3, { payload: [keyedProposal(kernels, 1, [], START + 30_000)] });
  const others = [1, 2].map((author) => makeBlock(kernels, committee, 1, author));
  const opinion = { confidence: 7000, verdicts: Uint8Array.of(OPINION.REJECT) };

  /** Member 0 makes its first block after it has judged the target. */
  function voted(of = committee, block = target) {
    const consensus = driver({}, of);
    consensus.start();
    consensus.deliver(block);
    consensus.feed({ type: 'opinion', digest: block.ref.digest, opinion });
    return { consensus, first: consensus.seal() };
  }

  test('is repeated in the next own block, and in no later one', () => {
    const { consensus, first } = voted();
    expect(first.header.votes.map((vote) => vote.target)).toEqual([target.ref]);
    for (const block of others) consensus.deliver(block);
    expect([consensus.sealing!.ref.round, consensus.sealing!.header.votes]).toEqual([2, first.header.votes]);
    expect(consensus.consensus.wantsOpinion(target.ref.digest)).toBe(false);
  });

  test.each(['signed', 'unsigned'])(
    'in a block that was %s before a restart is repeated without a second opinion',
    (state) => {
      const { consensus: before, first } = voted();
      const signed = before.events('emitted')[0]!.block as unknown as SignedBlock;
      const consensus = driver({}, committee);
      consensus.feed({ type: 'reload', blocks: state === 'signed' ? [target, signed] : [target] });
      consensus.start(recordOf(first), state === 'signed' ? null : first);
      if (state === 'unsigned') consensus.seal();
      for (const block of others) consensus.deliver(block);
      expect(consensus.all('score')).toEqual([]);
      expect([consensus.sealing!.ref.round, consensus.sealing!.header.votes]).toEqual([2, first.header.votes]);
    },
  );

  test('is not made under rules 2', () => {
    const old = makeCommittee(kernels);
    expect(voted(old, makeBlock(kernels, old, 1, 3, { payload: target.payload.all() })).first.header.votes).toEqual([]);
  });

  test('is awaited after a pause for as long as a round takes, but at most 50 ms', () => {
    const waitOf = (roundMs: number, isPause: boolean): number => {
      const pacemaker = new Pacemaker(new Dag(kernels, committee), committee, schedule, DEFAULT_LOCAL_PARAMETERS);
      for (let i = 0; i < 100; i++) pacemaker.created(i * roundMs);
      const situation = { round: 1, onlyOpinionsMissing: false, forming: false, formingEarly: true, jumping: false };
      if (isPause) pacemaker.advise(HOUR_MS, { ...situation, need: false });
      const advice = pacemaker.advise(HOUR_MS, { ...situation, need: true });
      return advice.create ? 0 : advice.wakeAtMs - HOUR_MS;
    };
    // The average of whole milliseconds stays 7 below the length of the rounds.
    expect([waitOf(27, true), waitOf(200, true), waitOf(200, false)]).toEqual([20, 50, 0]);
  });

  /** The rows that the archive copies from a log with one commit of these blocks. */
  function copied(blocks, pooledKinds = new Set()) {
    const decisions = DecisionList.blank(1);
    decisions.put(0, target.payload.idOf(0), 'EXPIRED', 'TIMEOUT', 0);
    const stored = {
      commit: encodeCommit({ ...makeCommit(committee, 1), leader: target.ref }),
      refs: concatBytes(...blocks.map(({ ref }) => encodeRef(ref))),
      leaves: decisions.leaves,
    };
    const block = (digest: Uint8Array) => blocks.find(({ ref }) => equalBytes(ref.digest, digest))?.bytes;
    const store = { firstCommitIndex: 1, commit: () => stored, block };
    const context = { kernels, store, committeeOf: () => committee, pooledKinds };
    return new LogRows(context as unknown as ArchiveContext).read(1);
  }

  test.each([
    ['is in an archive that is copied from the block log, although it is ordered before its target', [0, 1, 2], 3],
    ['is not in that copy if its commit does not open the target', [0], 0],
  ])('%s', async (_, authors, ballots) => {
    const voters = authors.map((author) => makeBlock(kernels, committee, 1, author, { votes: [makeVote(target.ref)] }));
    const rows = await copied([...voters, target]);
    expect(Array.from(rows!.votes.ballots).filter(Boolean)).toHaveLength(ballots);
  });

  test('has its logit in that copy if the proposal is decided by pooled score', async () => {
    const voter = makeBlock(kernels, committee, 1, 0, { votes: [makeVote(target.ref, [], [], [78])] });
    const pooledKinds = new Set([target.payload.at(0).proposal.kind]);
    const { votes } = await copied([voter, ...others, target], pooledKinds);
    expect(votes.ballots[0]).toBe(OPINION.APPROVE * 2 ** 14 + 78);
  });

  test('counts in the track record although it is ordered before its target', () => {
    const [proposal] = target.payload.all();
    const record = makeBlock(kernels, committee, 1, 3, {
      payload: [{ ...proposal!, proposal: { ...proposal!.proposal, kind: RECORD_KIND } }],
    });
    const voters = [0, 1, 2].map((author) =>
      makeBlock(kernels, committee, 1, author, { votes: [makeVote(record.ref, author > 0 ? [true] : [])] }),
    );
    const passed = new PassedRecords({ getMeta: () => undefined, setMeta: () => {} });
    const members = ['alice', 'bob', 'carol', 'dave'];
    passed.committed([...voters, record] as unknown as AcceptedBlock[], members, START, 1);
    passed.committed([], members, START + 2, 1);
    expect(passed.of('alice', laneOf(record.payload, 0))).toBe(1);
  });
});

describe('the choice of rules 3', () => {
  test('is no default, because that would change chain ids', () => {
    const { validators } = makeGenesis();
    expect(createGenesis({ chainName: 'default', validators }).parameters.leadersPerRound).toBe(4);
    expect(makeCommittee(kernels).rules).toBe(2);
  });

  test('is an option of createGenesis, which refuses unknown rules and leaders that do not fit', () => {
    const details = { chainName: 'chosen', timeMs: 1, validators: makeGenesis().validators };
    const create = (consensus, parameters = {}) => createGenesis({ ...details, consensus, parameters });
    const coded = (code) => expect.objectContaining({ code });
    expect(create(2)).toEqual(createGenesis(details));
    expect(create(3)).toEqual(create(undefined, { leadersPerRound: 0 }));
    expect(create(2, { leadersPerRound: 1 }).parameters.leadersPerRound).toBe(1);
    for (const wrong of [0, 1, 4, '3', null, Number.NaN])
      expect(() => create(wrong)).toThrow(coded('GENESIS_CONSENSUS'));
    expect(() => create(3, { leadersPerRound: 2 })).toThrow(coded('GENESIS_LEADERS'));
    expect(() => create(2, { leadersPerRound: 0 })).toThrow(coded('GENESIS_LEADERS'));
  });

  test('allows 12 members, in a genesis and after a join', () => {
    expect(codeOf(() => parseGenesis(makeGenesis({ validators: 13, parameters })))).toBe('GENESIS_LEADERS');
    const full = makeCommittee(kernels, { validators: 12, parameters });
    const upgrade = { ...emptyUpgrade(full), joins: [makeJoin(99)] };
    expect(codeOf(() => applyUpgrade(full, upgrade))).toBe('UPGRADE_PARAMETERS');
    expect(applyUpgrade(full, { ...upgrade, leaves: [0] }).validators).toHaveLength(12);
  });
});
