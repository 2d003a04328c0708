/** Readiness in an idle network of four, whose members differ in their models, rules and windows. */
import { expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { commonCodeOf, isInConsensus } from '../../src/client/node-problems.ts';
import { utf8 } from '../../src/common/bytes.ts';
import { decodeNote, encodeNote } from '../../src/node/monitor/member-notes.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { CALM } from '../../src/sim/settings.ts';
import { simulate } from './run.ts';

const IDLE = { ...CALM, hostileMs: 6000, clients: { ...CALM.clients, proposals: 0 } };
const SETS = [parseWindowSet({ kind: 'card', windows: { n: { by: 'card', over: '1d', value: 'count' } } })];
const REVIEW = { card: { withinMs: 60_000, limit: 10 } };
const [NONE, OUT, UNKNOWN] = ['NODE_NO_MODELS', 'MODEL_UNREACHABLE', 'WINDOWS_UNKNOWN'];

function judging(kinds) {
  const agent = new Agent();
  agent.addModule('good', { verdict: 'approve', weight: 1 }, kinds);
  return { agent };
}

function asking(isServerOut, kind = 'card', { agent } = { agent: new Agent() }) {
  agent.addModel({ name: 'remote', kind, sha256: '0'.repeat(64), score: async () => null, isServerOut });
  return { agent };
}

/** Its windows never open. */
async function blind(verdict, when) {
  const agent = new Agent();
  agent.use({ rulebook: await Rulebook.of([{ kind: 'card', name: 'limit', when, verdict }], new Map()) });
  return { agent, windows: { sets: () => [], open: () => new Promise(() => {}) } };
}

const MEMBERS = {
  good: () => judging(['card']),
  away: () => judging(['card']),
  two: () => judging(['card', 'loan']),
  three: () => judging(['card', 'loan', 'wire']),
  general: () => judging(undefined),
  payments: () => judging(['transaction']),
  idle: () => ({ agent: new Agent() }),
  // pq start makes such an agent if it has no models.
  bare: () => judging([]),
  reviewer: () => ({ ...judging([]), review: REVIEW }),
  reviewing: () => ({ ...judging(['card']), review: REVIEW }),
  twoReviewing: () => ({ ...judging(['card', 'loan']), review: REVIEW }),
  out: () => asking(() => true),
  loanOut: () => asking(() => true, 'loan', judging(['card'])),
  inventing: () => asking(() => true, 'unused', judging(undefined)),
  blind: () => blind('reject', 'n > 5'),
  vetoing: () => blind('veto', 'n > 5'),
  unread: () => blind('veto', 'amount > 5'),
};

/** The status of each member that is not away. */
async function statusesOf(names, settings = {}, later = (_stage) => {}) {
  const parts = await Promise.all(names.map((name) => MEMBERS[name]?.() ?? name));
  const script = (stage) => {
    stage.at(1000, () => {
      for (const each of stage.validators) {
        if (names[each.index] === 'away') stage.crash(each, 'kill', 60_000);
        if (!parts[each.index].windows) continue;
        parts[each.index].windows.sets = () => SETS;
        parts[each.index].agent.use({ windows: SETS });
      }
    });
    stage.at(3000, () => later(stage));
  };
  const run = simulate(1, { ...IDLE, ...settings, partsOf: (index) => parts[index], script });
  await run.measure();
  return run.validators.flatMap(({ index, node }) => (names[index] === 'away' ? [] : node.status()));
}

test.each([
  ['idle idle idle idle', [NONE, NONE, NONE, NONE]],
  ['good good idle idle', [NONE, NONE, NONE, NONE]],
  ['good good good idle', [null, null, null, null]],
  ['good good good bare', [null, null, null, NONE]],
  ['payments payments payments bare', [null, null, null, null]],
  ['good good idle away', [NONE, NONE, NONE]],
  ['good good reviewer reviewer', [NONE, NONE, NONE, NONE]],
  ['reviewing reviewer reviewer reviewer', [null, NONE, NONE, NONE]],
  ['twoReviewing twoReviewing reviewer reviewer', [null, null, NONE, NONE]],
  ['two two good good', [null, null, null, null]],
  ['two two good away', [null, null, null]],
  ['two two loanOut good', [null, null, OUT, null]],
  ['general general inventing away', [null, null, OUT]],
  ['general general good away', [null, null, null]],
  ['good good good out', [null, null, null, null]],
  ['good good out out', [OUT, OUT, OUT, OUT]],
  ['good good good blind', [null, null, null, UNKNOWN]],
  ['good good good vetoing', [null, null, null, UNKNOWN]],
  ['good good blind away', [UNKNOWN, UNKNOWN, UNKNOWN]],
  ['good good unread away', [null, null, null]],
  ['blind blind blind blind', [UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN]],
  ['good good blind out', [UNKNOWN, UNKNOWN, UNKNOWN, UNKNOWN]],
])('the members "%s" have the problems %j, and none stops a rollout', async (names, expected) => {
  const problems = (await statusesOf(names.split(' '))).map(({ problem }) => problem);
  expect([problems, problems.every(isInConsensus)]).toEqual([expected, true]);
});

test('a validator names the members that cannot approve, and gives released clients a code that they know', async () => {
  const [status] = await statusesOf(['good', 'good', 'idle', 'out']);
  expect(status.modelProblems).toEqual([
    expect.stringMatching(
      /kind card: \S+ has no model or rule for them; \S+ gets no usable answer from the server of its model/,
    ),
  ]);
  expect(commonCodeOf(status.problem)).toBe('NODE_NO_QUORUM');
});

test.each([
  ['two two good good', ['loan'], 'KIND_UNJUDGED'],
  ['three three good good', ['loan', 'wire'], 'KIND_UNJUDGED'],
  ['two two loanOut good', ['loan'], 'NODE_BUSY'],
  ['general general good good', [], 'NODE_BUSY'],
  ['two two two good', [], 'YES'],
])(
  'the first of "%s" stays ready, names the stopped kinds %j, and answers a loan with %s',
  async (names, kinds, loan) => {
    const answers = {};
    const send = (stage) =>
      stage.at(8000, () => {
        for (const kind of ['card', 'loan'])
          stage.validators[0].node.service.records
            .propose({ kind, key: 'a', data: {} }, { timeout: 2000 })
            .catch((error) => error)
            .then(({ act, code }) => Object.assign(answers, { [kind]: act ?? code }));
      });
    const [{ ready, modelProblems, stoppedKinds = [] }] = await statusesOf(
      names.split(' '),
      { hostileMs: 11_000 },
      send,
    );
    expect([ready, stoppedKinds, answers]).toEqual([true, kinds, { card: 'YES', loan }]);
    expect(modelProblems).toEqual(kinds.map((kind) => expect.stringContaining(`kind ${kind}:`)));
  },
);

test('validators become ready without traffic when the language models are back', async () => {
  let isOut = true;
  const members = ['good', 'good', asking(() => isOut), asking(() => isOut)];
  const statuses = await statusesOf(members, {}, () => {
    isOut = false;
  });
  expect(statuses.map(({ ready }) => ready)).toEqual([true, true, true, true]);
});

test('a validator is not ready while fewer members sign than an approval needs', async () => {
  const problemWith = async (last) =>
    (await statusesOf(['good', 'good', 'good', last], { requiredVotesPerMille: 1000 }))[0].problem;
  expect([await problemWith('good'), await problemWith('away')]).toEqual([null, 'NODE_FEW_VOTERS']);
});

test.each(['', '{', 'null', '{"kinds":[1]}', '{"kinds":[["no kind\\n",null]]}'])('the note %j is ignored', (text) => {
  expect(decodeNote(utf8(text))).toBeUndefined();
});

test('a note with too many kinds claims to judge the others', () => {
  const kinds = new Map(Array.from({ length: 500 }, (_, i) => [`k${i}`.padEnd(32, 'x'), OUT]));
  expect(decodeNote(encodeNote({ kinds, followsCommits: false })).kinds.get('*')).toBeNull();
});

test.each([
  [1, 0, 1],
  [1, 1, 1],
  [4, 0, 1],
  [4, 1, 1],
  [4, 0, 4],
  [4, 2, 4],
])(
  'of %i idle validators with %i leaders, %i restart, and one look at the status makes the first ready',
  async (validators, leadersPerRound, restarts) => {
    const problems = [];
    const script = (stage) => {
      const look = () => problems.push(stage.validators[0].node.status().problem);
      stage.at(1000, () => stage.validators[0].node.service.records.propose({ kind: 'card', data: {} }));
      stage.at(4000, () => {
        for (const each of stage.validators.slice(0, restarts)) stage.restart(each, 2000);
      });
      for (const atMs of [9000, 12_000]) stage.at(atMs, look);
    };
    const partsOf = () => judging(['card']);
    await simulate(1, { ...IDLE, validators, leadersPerRound, hostileMs: 13_000, partsOf, script }).measure();
    expect(problems.at(-1)).toBeNull();
  },
);
