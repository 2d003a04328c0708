import { describe, expect, test } from 'vitest';
import { MAX_SYNC_TIMEOUT_MS } from '../../src/consensus/limits.ts';
import type { CommitDigest, CommitIndex, Ref, Round } from '../../src/protocol/types.ts';
import { makeBlock, makeProposals } from '../support/chain.ts';
import { committee, driver, kernels, recordOf, submit } from '../support/consensus-bench.ts';
import { type ConsensusDriver, type DriverOptions, fillerOf } from '../support/consensus-driver.ts';
import { makeHistory } from '../support/history.ts';

describe('commit sync', () => {
  // The first blocks have proposals that expired before. So nobody votes on them, and their payloads are freed at once.
  const expired = makeProposals(kernels, 2, 1, committee.genesisTimeMs - 1);
  const everybody = committee.validators.map(({ index }) => index);
  const history = makeHistory(kernels, committee, 80, everybody, 1, expired);
  const last = history.commits.length;

  /** A consensus that lost all but its record, and that three peers tell of `index` commits. */
  function behind(options: DriverOptions = {}, index = last): ConsensusDriver {
    const consensus = driver(options);
    consensus.start(recordOf(history.rounds[79]![0]!));
    consensus.connect(1, 2, 3);
    for (const peer of [1, 2, 3]) report(consensus, peer, index);
    return consensus;
  }
  function report(consensus: ConsensusDriver, peer: number, index = last): void {
    const { ref } = history.rounds[79]![peer]!;
    consensus.tell(peer, {
      kind: 'status',
      epoch: 0,
      index: index as CommitIndex,
      digest: history.commits[index - 1]!.digest,
      highestRound: 80 as Round,
      last: ref,
    });
  }
  /** What commit sync asked for, in order; the blocks that a STATUS names are of round 80. */
  function requests(consensus: ConsensusDriver) {
    return consensus.outputs.flatMap((output) => {
      const blocks = consensus
        .sent('fetchBlocks', [output])
        .filter(({ message }) => message.refs.some((ref) => ref.round < 80));
      return [...blocks, ...consensus.sent('fetchCommits', [output])];
    });
  }
  const asked = (consensus: ConsensusDriver) => consensus.sent('fetchCommits').at(-1)!;
  /** The blocks that were requested last, from one peer, in one or more messages. */
  const askedBlocks = (consensus: ConsensusDriver) => {
    const all = requests(consensus);
    const to = all.findLast(({ message }) => message.kind === 'fetchBlocks')?.to as number;
    const others = all.findLastIndex((request) => request.message.kind !== 'fetchBlocks' || request.to !== to);
    const refs = all.slice(others + 1).flatMap(({ message }) => (message.kind === 'fetchBlocks' ? message.refs : []));
    if (refs.length === 0) throw new Error('no blocks were asked for');
    return { to, refs };
  };
  function reply(consensus: ConsensusDriver): void {
    const { to, message } = asked(consensus);
    consensus.tell(to as number, rangeUpTo(message.from + 31, message.from));
  }
  function rangeUpTo(end: number, from = end - 31): Parameters<ConsensusDriver['tell']>[1] {
    const index = Math.min(end, last);
    const commits = history.commits.slice(from - 1, index).map(({ commit, refs }) => ({ commit, refs }));
    return { kind: 'commitsReply', commits, certificate: history.certificate(index) };
  }
  /** Answers the last request for blocks. */
  function sendBlocks(consensus: ConsensusDriver, keep: (ref: Ref) => boolean = () => true): void {
    const { to, refs } = askedBlocks(consensus);
    for (const ref of refs.filter(keep)) consensus.tell(to, { kind: 'blockReply', bytes: history.block(ref).bytes });
  }
  /** Answers whatever is asked for until nothing is. */
  function serve(consensus: ConsensusDriver, until = last): void {
    for (let done = 0; done < requests(consensus).length && consensus.consensus.status().executedIndex < until;) {
      done = requests(consensus).length;
      if (requests(consensus).at(-1)?.message.kind === 'fetchCommits') reply(consensus);
      else sendBlocks(consensus);
    }
  }
  const expectDigests = (consensus: ConsensusDriver, count: number) =>
    expect(consensus.events('executed').map((event) => event.digest)).toEqual(
      history.commits.slice(0, count).map(({ digest }) => digest),
    );

  test('takes ranges one after the other and ends where the fetching of blocks takes over', () => {
    const consensus = behind();
    expect(consensus.consensus.status().syncing).toBe(true);
    serve(consensus);
    expect(consensus.consensus.status().syncing).toBe(false);
    expect(consensus.events('synced').map(({ index }) => index)).toEqual([32, 64]);
    expectDigests(consensus, 64);
    expect(consensus.events('certified').map(({ index }) => index)).toEqual([32, 64]);
    expect(consensus.all('storeCommit').map(({ commit }) => commit.index)).toEqual(
      [...Array(64).keys()].map((i) => i + 1),
    );
    for (const block of history.rounds.flat()) consensus.deliver(block, 1);
    expectDigests(consensus, last);
  });

  test('does not wait for its own block that it signs again after a restart', () => {
    const ordered = history.commits.slice(0, 32).flatMap(({ refs }) => refs);
    const own = history.block(ordered.findLast(({ author }) => author === 0));
    const consensus = driver();
    consensus.start(recordOf(own), own);
    consensus.connect(1, 2, 3);
    for (const peer of [1, 2, 3]) report(consensus, peer);
    reply(consensus);
    expect(askedBlocks(consensus).refs).toContainEqual(own.ref);
    const { to, refs } = askedBlocks(consensus);
    consensus.seal();
    for (const ref of refs) consensus.tell(to, { kind: 'blockReply', bytes: history.block(ref).bytes });
    expect(consensus.events('synced').map(({ index }) => index)).toEqual([32]);
  });

  test.each([
    ['near', 2],
    ['far', 1000],
  ])('that nobody can answer, because nothing ahead is certified, keeps nobody from its rounds: %s', (_, round) => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    const first = history.rounds[0]!;
    for (const peer of [1, 2, 3]) {
      const digest = history.commits[last - 1]!.digest;
      const status = {
        epoch: 0,
        index: last as CommitIndex,
        digest,
        highestRound: round as Round,
        last: first[peer]!.ref,
      };
      consensus.tell(peer, { kind: 'status', ...status });
    }
    expect(consensus.sent('fetchCommits')).toHaveLength(1);
    const parents = [first[1]!.ref, first[2]!.ref, first[3]!.ref];
    consensus.deliver(makeBlock(kernels, committee, 2, 1, { parents }));
    consensus.pass(20);
    expect(consensus.sent('fetchBlocks').some(({ message }) => message.refs.length === 3)).toBe(true);
    submit(consensus);
    for (const author of [1, 2, 3]) consensus.deliver(first[author]!);
    consensus.pass(2_000);
    expect(consensus.sealing).toBeDefined();
    expect(consensus.sent('fetchCommits').length).toBeGreaterThan(1);
  });

  test('leaves a peer at once that keeps the commits no more, until it comes back', () => {
    const consensus = behind();
    const pruned = (peer: number, first: number) =>
      consensus.tell(peer, { kind: 'pruned', first: first as CommitIndex });
    const first = asked(consensus).to as number;
    pruned(first, 2);
    const next = asked(consensus).to as number;
    expect([next === first, consensus.events('refused').map(({ code }) => code)]).toEqual([false, ['HISTORY_PRUNED']]);
    // Of others it may say what it likes, and what it said of older ones concerns nobody.
    pruned(first, 40);
    pruned(next, 1);
    expect(consensus.sent('fetchCommits')).toHaveLength(2);
    pruned(next, 33);
    const last = asked(consensus).to as number;
    expect(new Set([first, next, last])).toEqual(new Set([1, 2, 3]));
    expect(consensus.alarms).toEqual([]);
    pruned(last, 7);
    expect([consensus.sent('fetchCommits').length, consensus.alarms]).toEqual([3, ['HISTORY_PRUNED']]);
    consensus.pass(5_000);
    expect([consensus.sent('fetchCommits').length, consensus.alarms]).toEqual([3, ['HISTORY_PRUNED']]);
    // A peer that comes back may keep more than before.
    consensus.feed({ type: 'peerDown', peer: next as never });
    consensus.connect(next);
    expect(asked(consensus).to).toBe(next);
    serve(consensus);
    expect(consensus.consensus.status().executedIndex).toBeGreaterThanOrEqual(64);
  });

  test('gets the blocks of a range elsewhere when the peer has let go of them meanwhile', () => {
    const consensus = behind();
    reply(consensus);
    const { to } = askedBlocks(consensus);
    consensus.tell(to, { kind: 'pruned', first: 60 as CommitIndex });
    expect(askedBlocks(consensus).to).not.toBe(to);
    serve(consensus);
    expect(consensus.events('synced').map(({ index }) => index)).toEqual([32, 64]);
  });

  test('does not begin for what one liar says', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    consensus.tell(3, {
      kind: 'status',
      epoch: 0,
      index: 1e6 as CommitIndex,
      digest: committee.chainId as CommitDigest,
      highestRound: 4e9 as Round,
      last: history.rounds[79]![3]!.ref,
    });
    consensus.pass(5_000);
    expect(consensus.sent('fetchCommits')).toEqual([]);
  });

  test('turns to another peer after junk, silence, a wrong signature or a lost session', () => {
    const consensus = behind();
    const tried: number[] = [];
    const next = () => {
      tried.push(asked(consensus).to as number);
      return tried.at(-1)!;
    };
    const good = rangeUpTo(32) as Extract<ReturnType<typeof rangeUpTo>, { kind: 'commitsReply' }>;
    consensus.tell(next(), { ...good, commits: good.commits.slice(1) });
    const entries = good.certificate.entries.map((entry) => ({ ...entry, signature: fillerOf(77) }));
    consensus.tell(next(), { ...good, certificate: { ...good.certificate, entries } });
    expect(consensus.events('refused').map(({ code }) => code)).toEqual(
      expect.arrayContaining(['SYNC_CHAIN', 'SYNC_SIGNATURE']),
    );
    consensus.feed({ type: 'peerDown', peer: next() as never });
    consensus.pass(1_001);
    expect(new Set(tried).size).toBe(3);
    expect(consensus.consensus.status().executedIndex).toBe(0);
    serve(consensus, 32);
    expectDigests(consensus, 32);
  });

  test('asks others for the blocks of a proven range when one peer is late with them', () => {
    const consensus = behind();
    reply(consensus);
    const first = askedBlocks(consensus);
    sendBlocks(consensus, (ref) => ref.author !== 2);
    consensus.pass(1_001);
    const second = askedBlocks(consensus);
    expect(second.to).not.toBe(first.to);
    expect(second.refs).toEqual(first.refs.filter((ref) => ref.author === 2));
    serve(consensus, 32);
    expectDigests(consensus, 32);
    expect(consensus.sent('fetchCommits').filter(({ message }) => message.from === 1)).toHaveLength(1);
  });

  test('keeps the blocks of a range that takes long over a slow connection', () => {
    const consensus = behind();
    reply(consensus);
    for (let turn = 0; turn < 30 && consensus.consensus.status().executedIndex === 0; turn++) {
      let sent = 0;
      sendBlocks(consensus, () => sent++ < 8);
      consensus.pass(MAX_SYNC_TIMEOUT_MS + 1);
    }
    expectDigests(consensus, 32);
    expect(consensus.sent('fetchCommits').filter(({ message }) => message.from === 1)).toHaveLength(1);
  });

  test('is not kept waiting by one block at a time', () => {
    const consensus = behind();
    reply(consensus);
    const first = askedBlocks(consensus);
    for (const ref of first.refs.slice(0, 4)) {
      consensus.pass(400);
      consensus.tell(first.to, { kind: 'blockReply', bytes: history.block(ref).bytes });
    }
    expect(askedBlocks(consensus).to).not.toBe(first.to);
  });

  test('leaves a liar after one timeout, even if it has sent nearly all blocks just in time', () => {
    const consensus = behind();
    reply(consensus);
    const { to, refs } = askedBlocks(consensus);
    consensus.pass(999);
    for (const ref of refs.slice(1)) consensus.tell(to, { kind: 'blockReply', bytes: history.block(ref).bytes });
    consensus.pass(2);
    expect(askedBlocks(consensus).to).not.toBe(to);
    serve(consensus, 32);
    expectDigests(consensus, 32);
  });

  test('gives each silent peer the same timeout, although nothing commits meanwhile', () => {
    const consensus = behind();
    for (let ms = 0; ms <= 3_000; ms += 50) consensus.pass(50);
    expect(consensus.sent('fetchCommits')).toHaveLength(4);
  });

  test.each([
    ['just in time', 999],
    ['late', 1_001],
  ])('takes a range that comes %s, and asks another peer for its blocks', (_, ms) => {
    const consensus = behind();
    const slow = asked(consensus).to as number;
    consensus.pass(ms);
    consensus.tell(slow, rangeUpTo(32));
    expect(askedBlocks(consensus).to).not.toBe(slow);
    serve(consensus, 32);
    expectDigests(consensus, 32);
  });

  test('takes no range from a peer that was not asked', () => {
    const consensus = behind();
    consensus.tell(((asked(consensus).to as number) % 3) + 1, rangeUpTo(32));
    expect(requests(consensus)).toHaveLength(1);
  });

  test('asks a peer that is far ahead for rounds only after it has sent no range in two timeouts', () => {
    const consensus = behind();
    expect(consensus.sent('fetchRounds')).toEqual([]);
    const silent = asked(consensus).to as number;
    consensus.pass(1_001);
    report(consensus, silent);
    expect(consensus.sent('fetchRounds')).toEqual([]);
    consensus.pass(1_001);
    for (const peer of [1, 2, 3]) report(consensus, peer);
    expect(consensus.sent('fetchRounds').map(({ to }) => to)).toEqual([silent]);
  });

  test('asks for rounds once for each own status, if only one peer is far ahead', () => {
    const consensus = driver();
    consensus.start();
    consensus.connect(1, 2, 3);
    submit(consensus);
    for (const requested of [1, 2]) {
      consensus.pass(1_000);
      report(consensus, 1);
      report(consensus, 1);
      expect(consensus.sent('fetchRounds')).toHaveLength(requested);
    }
  });

  test('gives a peer that sends a few commits at a time no more time than the others', () => {
    const consensus = behind();
    const slow = asked(consensus).to as number;
    consensus.pass(900);
    // After four commits, it would be the turn of the same peer again.
    consensus.tell(slow, rangeUpTo(4, 1));
    consensus.pass(900);
    serve(consensus, 4);
    expect(consensus.consensus.status().executedIndex).toBe(4);
    serve(consensus);
    expect(consensus.consensus.status().executedIndex).toBeGreaterThanOrEqual(64);
    expect(consensus.sent('fetchCommits').filter(({ to }) => to === slow)).toHaveLength(1);
  });

  test('gives a slow peer no more time than the others, even if each of them has failed once', () => {
    const consensus = behind();
    const asks = () => consensus.sent('fetchCommits').map(({ to }) => to);
    while (asks().length < 3) consensus.pass(100);
    const slow = asks()[2] as number;
    expect(new Set(asks()).size).toBe(3);
    consensus.pass(900);
    consensus.tell(slow, rangeUpTo(4, 1));
    consensus.pass(900);
    serve(consensus, 4);
    expect(consensus.consensus.status().executedIndex).toBe(4);
    expect(asks()[3]).not.toBe(slow);
  });

  test('counts no signature of a range that was given up', () => {
    const consensus = behind({ verifies: false });
    const late: number[] = [];
    const sinceOf = (from: number) =>
      consensus.outputs
        .slice(from)
        .filter((output) => output.type === 'verify')
        .map(({ token }) => token);
    let from = consensus.outputs.length;
    reply(consensus);
    late.push(...sinceOf(from));
    expect(late).toHaveLength(4);
    consensus.feed({ type: 'peerDown', peer: asked(consensus).to as never });
    // The next peer lies: a state that nobody certified, under signatures of nobody.
    const good = rangeUpTo(32) as Extract<ReturnType<typeof rangeUpTo>, { kind: 'commitsReply' }>;
    const forged = makeHistory(kernels, committee, 34, everybody, 1, expired);
    from = consensus.outputs.length;
    consensus.tell(asked(consensus).to as number, { ...good, certificate: forged.certificate(32) });
    const pending = sinceOf(from);
    expect(pending).toHaveLength(4);
    for (const token of late) consensus.feed({ type: 'verified', token, valid: true });
    expect(requests(consensus).every(({ message }) => message.kind === 'fetchCommits')).toBe(true);
    // Nor does a bad one of then end the range at hand.
    for (const token of pending.slice(0, 3)) consensus.feed({ type: 'verified', token, valid: true });
    expect(consensus.events('refused')).toEqual([]);
    consensus.feed({ type: 'verified', token: pending[3]!, valid: true });
    expect(requests(consensus).at(-1)?.message.kind).toBe('fetchBlocks');
  });

  test('works on top of a DAG that holds some of it, accepted and suspended', () => {
    const consensus = behind();
    for (const block of [...history.rounds.slice(0, 5).flat(), ...history.rounds.slice(20, 24).flat()])
      consensus.deliver(block, 1);
    expect(consensus.consensus.status().suspended).toBeGreaterThan(0);
    serve(consensus);
    expect(consensus.events('executed').length).toBeGreaterThanOrEqual(64);
    expectDigests(consensus, consensus.events('executed').length);
  });

  test('halts when what was executed here meanwhile is not what is certified', () => {
    const consensus = behind({ executes: false });
    // Everything comes by itself before the range does, and is executed wrongly.
    for (const block of history.rounds.slice(0, 36).flat()) consensus.deliver(block, 1);
    for (let i = 0; i < 32; i++) {
      const { execution } = consensus.all('execute').at(-1)!;
      const roots = { stateRoot: new Uint8Array(32).fill(1), modelRoot: new Uint8Array(32) };
      consensus.feed({ type: 'executed', index: execution.index, ...roots, receipts: [] });
    }
    reply(consensus);
    serve(consensus, 33);
    expect(consensus.alarms).toEqual(['CERTIFICATE_OTHER']);
    expect(consensus.events('certified')).toEqual([]);
  });

  test('halts when a quorum certified another state than was executed here', () => {
    const consensus = behind({ executes: false });
    serve(consensus);
    const { execution } = consensus.all('execute')[0]!;
    consensus.feed({
      type: 'executed',
      index: execution.index,
      stateRoot: new Uint8Array(32).fill(1),
      modelRoot: new Uint8Array(32),
      receipts: [],
    });
    expect(consensus.alarms).toEqual(['COMMIT_DIGEST_MISMATCH']);
    expect(consensus.all('execute')).toHaveLength(1);
  });
});
