import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Agent } from '../../../src/agent/agent.ts';
import { CREATE_KIND, SET_KIND } from '../../../src/app/kv.ts';
import { ADOPTION_KIND } from '../../../src/app/learning/learning-format.ts';
import { recordProposal } from '../../../src/app/record-format.ts';
import { toHex } from '../../../src/common/bytes.ts';
import { PqError } from '../../../src/common/errors.ts';
import { OPINION } from '../../../src/kernels/kernels.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { CatchUp } from '../../../src/member/windows/catch-up.ts';
import { wallClock } from '../../../src/node/clock.ts';
import { createApplication } from '../../../src/node/drive/applications.ts';
import { protocolData } from '../../../src/node/drive/described.ts';
import { ExpiredProposals, MAX_NAMED_RECORDS } from '../../../src/node/drive/expired-proposals.ts';
import { Judge, type Judgement, type JudgeParts } from '../../../src/node/drive/judge.ts';
import { Payload } from '../../../src/protocol/blocks/payload.ts';
import { encodeProposal, identifyProposals } from '../../../src/protocol/blocks/proposal.ts';
import { UPGRADE_KIND } from '../../../src/protocol/committee/upgrade.ts';
import { RECORD_KIND } from '../../../src/protocol/constants.ts';
import type { IdentifiedProposal } from '../../../src/protocol/types.ts';
import { PROTOCOL_DATA, type ProposalData } from '../../../src/records/proposals.ts';
import { devnetGenesis } from '../../../src/validator/devnet.ts';
import { makeProposals } from '../../support/chain.ts';
import { ManualClock } from '../manual-clock.ts';
import { JUDGE_WITHOUT_GUARDS } from '../without-guards.ts';

const kernels = loadKernels();
const AUTHOR = 1;
const LIAR = 3;
const NOBODY = { publicKeyOf: () => undefined, dataOf: () => undefined };

type Options = Partial<JudgeParts & JudgeParts['agent'] & JudgeParts['application']>;

function setUp({
  opine,
  isIdle = false,
  ruleFor = () => null,
  areOpaque = () => false,
  describe,
  ...parts
}: Options = {}) {
  const asked: number[] = [];
  const failures: unknown[] = [];
  const approve: JudgeParts['agent']['opine'] = async (items) => {
    asked.push(items.length);
    return approvalOf(items);
  };
  const judge = new Judge({
    ...JUDGE_WITHOUT_GUARDS,
    clock: wallClock(),
    agent: { opine: opine ?? approve, isIdle, ruleFor, readers: { read: (items) => items } },
    application: {
      describe: describe ?? (({ proposal }) => protocolData(PROTOCOL_DATA.OTHER, { body: toHex(proposal.body) })),
      areOpaque,
    },
    problemOf: () => null,
    deadlineMs: () => 500,
    windowMs: () => 60_000,
    pooledKinds: new Set(),
    onFailure: (error) => failures.push(error),
    ...parts,
  });
  return { judge, asked, failures };
}

const approvalOf = ({ length }: readonly unknown[]) => ({
  verdicts: new Uint8Array(length).fill(OPINION.APPROVE),
  p: new Float64Array(length).fill(0.1),
});
const payloadOf = (...proposals: readonly IdentifiedProposal[]): Payload => Payload.of(kernels, proposals);
const makePayload = (count: number): Payload => payloadOf(...makeProposals(kernels, count));

function signedWith(signature: Uint8Array, each: IdentifiedProposal): IdentifiedProposal {
  return identifyProposals(kernels, [encodeProposal({ ...each.proposal, signature })])[0]!;
}

test('scores a proposal once, however many blocks carry it', async () => {
  const { judge, asked } = setUp();
  const [a, b, c] = makeProposals(kernels, 3) as [IdentifiedProposal, IdentifiedProposal, IdentifiedProposal];
  const first = await judge.judge(payloadOf(a, b), AUTHOR);
  expect(first?.confidence).toBe(9000);
  expect([...first!.verdicts]).toEqual([OPINION.APPROVE, OPINION.APPROVE]);
  await judge.judge(payloadOf(b, c), AUTHOR);
  await judge.judge(payloadOf(a, b, c), AUTHOR);
  expect(asked).toEqual([2, 1]);
  expect(judge.stats).toEqual({ scored: 3, late: 0 });
});

test('two blocks at once share the opinion that is being formed', async () => {
  const { judge, asked } = setUp();
  const proposals = makePayload(2);
  const [one, two] = await Promise.all([judge.judge(proposals, AUTHOR), judge.judge(proposals, AUTHOR)]);
  expect(asked).toEqual([2]);
  expect(one).toEqual(two);
  expect(one).not.toBeNull();
});

test('rejects what fails a check without state, whatever the models say', async () => {
  const [good, bad] = makeProposals(kernels, 2) as [IdentifiedProposal, IdentifiedProposal];
  const { judge } = setUp({
    problemOf: (proposal) => (proposal === bad ? new PqError('PROPOSAL_BAD_SIGNATURE', 'not signed') : null),
  });
  const judgement = await judge.judge(payloadOf(good, bad), AUTHOR);
  expect([...judgement!.verdicts]).toEqual([OPINION.APPROVE, OPINION.REJECT]);
  expect([...judgement!.p]).toEqual([0.1, 1]);
  expect([...judgement!.logits]).toEqual([93, 255]);
  expect(judgement!.confidence).toBe(9500);
});

test('has no opinion when the models are late, and asks again later', async () => {
  let late = true;
  const { judge } = setUp({
    opine: async (items) =>
      late ? null : { verdicts: new Uint8Array(items.length).fill(OPINION.ABSTAIN), p: new Float64Array(items.length) },
  });
  const proposals = makePayload(2);
  expect(await judge.judge(proposals, AUTHOR)).toBeNull();
  expect(judge.stats.late).toBe(1);
  late = false;
  expect([...(await judge.judge(proposals, AUTHOR))!.verdicts]).toEqual([OPINION.ABSTAIN, OPINION.ABSTAIN]);
});

test('has no opinion when the models fail, and says why', async () => {
  const failure = new Error('out of memory');
  const { judge, failures } = setUp({ opine: () => Promise.reject(failure) });
  expect(await judge.judge(makePayload(1), AUTHOR)).toBeNull();
  expect(failures).toEqual([failure]);
});

const ofKind = (kind: number, each: IdentifiedProposal) => ({ ...each, proposal: { ...each.proposal, kind } });
/** The models approve all proposals but the first, on which one of them fails. */
const failsOnFirst: JudgeParts['agent']['opine'] = async (items) => {
  const { verdicts, p } = approvalOf(items);
  return {
    verdicts: verdicts.fill(OPINION.ABSTAIN, 0, 1),
    p: p.fill(0.5, 0, 1),
    failed: Uint8Array.from(items, (_, i) => Number(i === 0)),
  };
};

test('a vote has no logits if a model failed on a proposal that is decided by pooled score, in every block that carries it', async () => {
  const POOLED = 77;
  const [a, b, c] = makeProposals(kernels, 3) as [IdentifiedProposal, IdentifiedProposal, IdentifiedProposal];
  const { judge } = setUp({ opine: failsOnFirst, pooledKinds: new Set([POOLED]) });
  const payload = payloadOf(ofKind(POOLED, a), b);
  const together = await Promise.all([judge.judge(payload, AUTHOR), judge.judge(payload, AUTHOR)]);
  for (const judgement of [...together, await judge.judge(payload, LIAR)]) {
    expect([...judgement!.verdicts]).toEqual([OPINION.ABSTAIN, OPINION.APPROVE]);
    expect(judgement!.logits).toHaveLength(0);
  }
  const other = setUp({ opine: failsOnFirst, pooledKinds: new Set([POOLED]) });
  expect((await other.judge.judge(payloadOf(b, ofKind(POOLED, c)), AUTHOR))!.logits).toHaveLength(2);
});

test('lateness never makes this node abstain on the adoption of a shared model', async () => {
  const [record, other] = makeProposals(kernels, 2) as [IdentifiedProposal, IdentifiedProposal];
  const payload = payloadOf(ofKind(ADOPTION_KIND, other), record);
  const ruleOn: JudgeParts['ruleOn'] = (payload, i) => (payload.kinds[i] === ADOPTION_KIND ? 1 : undefined);
  const verdictsOf = async (options: Options) =>
    (await setUp({ ruleOn, ...options }).judge.judge(payload, AUTHOR))?.verdicts;
  expect(await verdictsOf({ opine: failsOnFirst })).toEqual(Uint8Array.of(OPINION.REJECT, OPINION.ABSTAIN));
  // The models are overloaded, or the window is over before they are asked.
  expect(await verdictsOf({ opine: async () => null })).toBeUndefined();
  expect(await verdictsOf({ windowMs: () => 0 })).toBeUndefined();
});

test('the vote on a ruling is formed again when a later block carries it', async () => {
  const payload = payloadOf(ofKind(RECORD_KIND, makeProposals(kernels, 1)[0]));
  const findings = [0, 1];
  const { judge } = setUp({ ruleOn: () => findings.shift() });
  expect((await judge.judge(payload, AUTHOR)).verdicts).toEqual(Uint8Array.of(OPINION.APPROVE));
  expect((await judge.judge(payload, AUTHOR)).verdicts).toEqual(Uint8Array.of(OPINION.REJECT));
});

test('a full payload of signed proposals delays the opinions on blocks of other authors by one piece only', async () => {
  const clock = new ManualClock();
  const turns: [number, number][] = [];
  const { judge } = setUp({
    clock,
    opine: async (items, _, author) => {
      turns.push([author, items.length]);
      return approvalOf(items);
    },
  });
  const proposals = makeProposals(kernels, 1000).map((each) => signedWith(new Uint8Array(1), each));
  const large = judge.judge(payloadOf(...proposals.slice(0, 900)), LIAR);
  const small = judge.judge(payloadOf(...proposals.slice(900)), AUTHOR);
  clock.advance(0);
  expect(await small).not.toBeNull();
  expect(turns.slice(0, 3)).toEqual([
    [LIAR, 128],
    [AUTHOR, 100],
    [LIAR, 128],
  ]);
  expect((await large)?.verdicts).toHaveLength(900);
});

test('proposals without a signature are begun in larger numbers', async () => {
  const { judge, asked } = setUp({ clock: new ManualClock() });
  const unsigned = makeProposals(kernels, 2100).map((each) => signedWith(new Uint8Array(0), each));
  void judge.judge(payloadOf(...unsigned), AUTHOR);
  expect(asked).toEqual(new Array(4).fill(128));
});

test('upgrades count as signed, because they carry signed consents', async () => {
  const { judge, asked } = setUp({ clock: new ManualClock() });
  const upgrades = makeProposals(kernels, 600).map((each) => {
    return { ...each, proposal: { ...each.proposal, kind: UPGRADE_KIND, signature: new Uint8Array(0) } };
  });
  void judge.judge(payloadOf(...upgrades), AUTHOR);
  expect(asked).toEqual([128]);
});

test('an honest proposal that a liar copies into a payload without end is judged for the honest block', async () => {
  const { judge } = setUp({
    opine: (items, _, author) => (author === LIAR ? new Promise(() => undefined) : Promise.resolve(approvalOf(items))),
  });
  const proposals = makePayload(2);
  void judge.judge(proposals, LIAR);
  expect(await judge.judge(proposals, AUTHOR)).not.toBeNull();
});

test('an author with more than eight full payloads waiting gets no opinion on a further one; others do', async () => {
  const { judge } = setUp({
    opine: (items, _, author) => (author === LIAR ? new Promise(() => undefined) : Promise.resolve(approvalOf(items))),
  });
  const proposals = makeProposals(kernels, 8 * 4096 + 1);
  for (let from = 1; from < proposals.length; from += 4096) {
    void judge.judge(payloadOf(...proposals.slice(from, from + 4096)), LIAR);
  }
  const one = payloadOf(proposals[0]!);
  expect(await judge.judge(one, LIAR)).toBeNull();
  expect(await judge.judge(one, AUTHOR)).not.toBeNull();
});

test('the models get more time while a block is undecided, within a bound, and a missing vote names its cause', async () => {
  const run = async (lateTimes: number, isWanted: boolean, options: Options = {}) => {
    const clock = new ManualClock();
    const heard: unknown[] = [];
    const opine: Options['opine'] = async (items, _, __, totalMs) => {
      if (heard.push('asked') > lateTimes) return approvalOf(items);
      clock.advance(totalMs);
      return null;
    };
    const vote = { isWanted: () => isWanted, onMissing: (cause: string) => void heard.push(cause) };
    const judgement = await setUp({ clock, opine, ...options }).judge.judge(makePayload(1), AUTHOR, vote);
    return [...heard, judgement !== null].join();
  };
  expect(await run(1, true)).toBe('asked,asked,true');
  expect(await run(1, false)).toBe('asked,late,false');
  expect(await run(9, true)).toBe('asked,asked,asked,asked,late,false');
  expect(await run(0, true, { opine: async () => null, isIdle: true })).toBe('noModel,false');
  expect(await run(0, true, { opine: () => Promise.reject(new Error('broken')) })).toBe('failed,false');
});

/** A judge whose windows are catching up. `seen` gets the size of each list that they see. */
function catchingUp() {
  const clock = new ManualClock();
  const network = { commit: 1 };
  const catchUp = new CatchUp({ clock, mayLackCommits: () => false, decidedCommit: () => network.commit });
  catchUp.look();
  const seen: number[] = [];
  const windows = {
    untilKnown: () => catchUp.wait('vote', 1000, false),
    see(proposals) {
      seen.push(proposals.length);
      return [];
    },
  };
  return { ...setUp({ clock, windows }), clock, network, catchUp, seen };
}

const voteThat = (isWanted: boolean) => ({ isWanted: () => isWanted, onMissing: () => undefined });

test('a vote on a decided block stops waiting after one voting window, and the windows must read its commit', async () => {
  const { judge, asked, clock, network, catchUp } = catchingUp();
  const judging = judge.judge(makePayload(3), AUTHOR, voteThat(false));
  network.commit = 9;
  clock.advance(1000);
  expect(await judging).toBeNull();
  expect(asked).toEqual([]);
  expect(catchUp.commit).toBe(9);
});

test('a block that was decided just before the windows caught up is counted by them, and not judged', async () => {
  const { judge, asked, catchUp, seen } = catchingUp();
  const judging = judge.judge(makePayload(3), AUTHOR, voteThat(false));
  catchUp.end();
  expect(await judging).toBeNull();
  expect(asked).toEqual([]);
  expect(seen).toEqual([3]);
});

test('an undecided block gets its vote after a wait, although it shared its proposals with a dropped list', async () => {
  const { judge, asked, clock, catchUp } = catchingUp();
  const payload = makePayload(3);
  void judge.judge(payload, AUTHOR);
  const judging = judge.judge(payload, AUTHOR, voteThat(true));
  for (let windows = 0; windows < 6; windows++) {
    clock.advance(1000);
    await nextTurn();
  }
  expect(asked).toEqual([]);
  catchUp.end();
  expect((await judging)?.verdicts).toHaveLength(3);
});

test('a payload that a rule judges as a whole gets the same opinion as proposal by proposal', async () => {
  const genesis = { ...devnetGenesis(4), application: { name: 'kv' as const, state: [] } };
  const application = createApplication(genesis, kernels);
  const unsigned = { version: 1, expiryMs: 1, sender: new Uint8Array(0), signature: new Uint8Array(0) };
  for (const verdict of ['approve', 'reject', 'abstain'] as const) {
    for (const kind of [SET_KIND, UPGRADE_KIND]) {
      const [rule, asked] = [new Agent(), new Agent()];
      rule.addModule('rule', { verdict, weight: 2 }, [PROTOCOL_DATA.OTHER]);
      asked.addModule('asked', () => ({ verdict, weight: 2 }), [PROTOCOL_DATA.OTHER]);
      const encoded = [SET_KIND, CREATE_KIND, kind].map((each) =>
        encodeProposal({ ...unsigned, kind: each, body: Uint8Array.of(1, each) }),
      );
      const payload = payloadOf(...identifyProposals(kernels, encoded));
      const [atOnce, each] = [rule, asked].map((agent) => {
        const opine = (items: readonly ProposalData[], deadlineMs: number) => agent.opine(items, deadlineMs);
        const problemOf: JudgeParts['problemOf'] = (proposal) => application.check(proposal, NOBODY);
        const parts = {
          ruleFor: (name: string) => agent.ruleFor(name),
          areOpaque: application.areOpaque,
          opine,
          problemOf,
        };
        return setUp(parts).judge.judge(payload, AUTHOR);
      });
      expect(await atOnce).toEqual(await each);
      expect(await atOnce).not.toBeNull();
    }
  }
});

test('a payload that a rule judges as a whole is neither checked nor shown to the models', async () => {
  const { judge, asked } = setUp({
    ruleFor: () => ({ verdict: OPINION.APPROVE, p: 0 }),
    areOpaque: ({ count }) => count === 2,
    problemOf: () => new PqError('PROPOSAL_BAD_SIGNATURE', 'not signed'),
  });
  const [opaque, other] = [makePayload(2), makePayload(3)];
  expect([...(await judge.judge(opaque, AUTHOR))!.verdicts]).toEqual([OPINION.APPROVE, OPINION.APPROVE]);
  expect(asked).toEqual([]);
  expect([...(await judge.judge(other, AUTHOR))!.verdicts]).toEqual([2, 2, 2]);
  expect(judge.stats).toEqual({ scored: 5, late: 0 });
});

test('each proposal gets its own opinion, whatever payloads carry it and in whatever order the models answer', async () => {
  const proposals = makeProposals(kernels, 400, 7);
  const keys = proposals.map(({ id }) => toHex(id));
  // Neighbours, so that payloads often share proposals.
  const anyList = fc
    .record({ first: fc.nat(200), count: fc.nat(200) })
    .map(({ first, count }) => Array.from({ length: count }, (_, i) => first + i));
  const anyCall = fc.record({ list: anyList, author: fc.nat(2), isAwaited: fc.boolean(), turns: fc.nat(5) });
  await fc.assert(
    fc.property(fc.array(anyCall, { maxLength: 8 }), async (calls) => {
      let turns = 0;
      const { judge, failures } = setUp({
        describe: ({ id }) => protocolData(PROTOCOL_DATA.OTHER, { id: toHex(id) }),
        opine: async (items) => {
          for (let turn = turns; turn > 0; turn--) await nextTurn();
          const places = items.map(({ data }) => keys.indexOf(data.id as string));
          return {
            verdicts: Uint8Array.from(places, (i) => 1 + (i % 3)),
            p: Float64Array.from(places, (i) => i / 400),
          };
        },
      });
      const judging = calls.map(() => Promise.resolve<Judgement | null>(null));
      for (const [i, call] of calls.entries()) {
        turns = call.turns;
        judging[i] = judge.judge(payloadOf(...call.list.map((place) => proposals[place]!)), call.author);
        if (call.isAwaited) await judging[i];
      }
      for (const [i, judgement] of (await Promise.all(judging)).entries()) {
        const { list } = calls[i]!;
        expect([...judgement!.p]).toEqual(list.map((place) => place / 400));
        expect([...judgement!.verdicts]).toEqual(list.map((place) => 1 + (place % 3)));
      }
      expect(failures).toEqual([]);
    }),
    { numRuns: 50 },
  );
});

/** A node that starts one second after the expiry of `proposals`. */
function afterRestart(proposals, options: Options = {}) {
  const clock = Object.assign(new ManualClock(), { commitMs: 0 });
  const expiryMs = Math.max(...proposals.map(({ proposal }) => proposal.expiryMs));
  clock.advance(expiryMs + 1000 - clock.now());
  const network = { aheadMs: 0, isJudged: false };
  const lines = [];
  const expired = new ExpiredProposals({
    clock,
    log: (line) => lines.push(line),
    isAheadBy: (ms) => network.aheadMs >= ms,
    nameOf: () => 'bob',
    wasJudged: () => network.isJudged,
    isStopped: () => false,
    maxExpiryMs: () => 60_000,
  });
  const { judge, asked } = setUp({ clock, expired, ...options });
  const judging = judge.judge(payloadOf(...proposals), AUTHOR, { isWanted: () => true, onMissing() {} });
  const opinion = () => {
    clock.advance(1000);
    return judging;
  };
  return { clock, network, lines, asked, opinion };
}

const expiredRecords = (length: number) =>
  Array.from({ length }, (_, i) => {
    const record = recordProposal(kernels, { kind: 'loan', data: { i } }, new Uint8Array(16), 1_800_000_000_000, {});
    return identifyProposals(kernels, [encodeProposal(record)])[0];
  });

test('windows see a record that had expired before the start, but the models do not', async () => {
  const seen = [];
  const see = (proposals) => new Array(seen.push(...proposals));
  const parts = { windows: { see, untilKnown: () => undefined }, pooledKinds: new Set([RECORD_KIND]) };
  const { clock, asked, opinion } = afterRestart(expiredRecords(1), parts);
  clock.commitMs = clock.now();
  expect(await opinion()).toMatchObject({ verdicts: Uint8Array.of(OPINION.ABSTAIN), logits: new Uint8Array(0) });
  expect(asked).toEqual([]);
  expect(seen).toHaveLength(1);
});

test('a record is judged once the other members show that only a wrong clock made it look expired', async () => {
  const { network, lines, opinion } = afterRestart(expiredRecords(1));
  network.aheadMs = 30_000;
  expect((await opinion()).verdicts).toEqual(Uint8Array.of(OPINION.APPROVE));
  expect(lines).toEqual([]);
});

test.each([
  [false, 'warn'],
  [true, 'info'],
])('one bounded line names the expired records (judged by others: %s)', async (isJudged, level) => {
  const records = expiredRecords(2 * MAX_NAMED_RECORDS);
  const { clock, network, lines, opinion } = afterRestart(records);
  clock.commitMs = clock.now();
  network.isJudged = isJudged;
  await opinion();
  expect(lines).toMatchObject([{ level, message: expect.stringContaining(`${toHex(records[0].id)} (loan)`) }]);
  expect(lines[0].message.match(/\(loan\)/g)).toHaveLength(MAX_NAMED_RECORDS);
});

test.each([
  ['a liar has chosen it', 0, OPINION.ABSTAIN, [1]],
  ['the clock is behind', 3_590_000, OPINION.APPROVE, [2]],
])(
  'an expiry in an hour keeps a record from the models only until commit time nears it: %s',
  async (_, aheadMs, verdict, calls) => {
    const clock = Object.assign(new ManualClock(), { commitMs: 0 });
    const nowMs = clock.systemMs();
    const encoded = [20_000, 3_600_000].map((ms) =>
      encodeProposal(recordProposal(kernels, { kind: 'loan', data: {} }, new Uint8Array(16), nowMs + ms, {})),
    );
    const expired = new ExpiredProposals({ clock, isStopped: () => false, maxExpiryMs: () => 60_000 });
    const { judge, asked } = setUp({ clock, expired, windowMs: () => 500 });
    const judging = judge.judge(payloadOf(...identifyProposals(kernels, encoded)), AUTHOR);
    clock.commitMs = nowMs + aheadMs;
    clock.advance(1000);
    expect((await judging).verdicts).toEqual(Uint8Array.of(OPINION.APPROVE, verdict));
    expect(asked).toEqual(calls);
  },
);
