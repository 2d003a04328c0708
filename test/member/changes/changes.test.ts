import { expect, test } from 'vitest';
import { firstTerms, statusOfTerms } from '../../../src/app/terms.ts';
import { utf8 } from '../../../src/common/bytes.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Changes, MAX_CHANGES_PER_PROPOSER } from '../../../src/member/changes/changes.ts';
import { CHANGE_ID, changeIdOf } from '../../../src/member/changes/proposed-change.ts';
import { bitlistOf, emptyBitlist } from '../../../src/protocol/blocks/block.ts';
import { partsOf } from '../../../src/protocol/committee/amendment-parts.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import { gateOf } from '../../../src/protocol/committee/switch-gate.ts';
import { emptyUpgrade } from '../../../src/protocol/committee/upgrade.ts';
import { decodeUpgrade } from '../../../src/protocol/committee/upgrade-codec.ts';
import { filesOf } from '../../compatibility/release.ts';
import { testGenesis } from '../../node/test-validator.ts';
import { makeBlock } from '../../support/chain.ts';
import { makeJoin, makeKeys, makeUpgrade } from '../../support/upgrades.ts';

const kernels = loadKernels();
const committee = committeeOf(kernels, testGenesis(4, 2));
const [first, second, third] = committee.validators.map(({ name }) => name);
const terms = statusOfTerms(kernels, firstTerms({ application: { name: 'modules', state: { records: {} } } }));
const stake = (value) => ({ stakes: [{ author: 0, stake: value }] });

function open(stored = new Map(), consensus = { committee }) {
  const store = { getMeta: (name) => stored.get(name), setMeta: (name, value) => stored.set(name, value) };
  const changes = new Changes({ store, consensus, terms: () => terms });
  changes.recovered();
  let round = 0;
  const accept = (author, options) => {
    const block = makeBlock(kernels, committee, ++round, author, options);
    changes.onEvent({ type: 'accepted', block });
    return block.ref;
  };
  const propose = (author, ...upgrades) =>
    accept(author, { payload: upgrades.map((upgrade) => makeUpgrade(kernels, committee, upgrade)) });
  const vote = (author, target, rejects = emptyBitlist) =>
    accept(author, { votes: [{ target, confidence: 0, rejects, abstains: emptyBitlist, logits: new Uint8Array(0) }] });
  return { changes, stored, propose, vote };
}

test('a change is listed once with its proposers and approvers, and a rejection takes no approval back', () => {
  const { changes, propose, vote } = open();
  const block = propose(0, stake(5));
  vote(0, block);
  vote(1, block, bitlistOf(Uint8Array.of(1)));
  const again = propose(2, stake(5));
  vote(0, again, bitlistOf(Uint8Array.of(1)));
  vote(1, again);
  const id = expect.stringMatching(CHANGE_ID);
  expect(changes.list()).toEqual([
    { id, words: `stake of ${first} is 5`, proposedBy: [first, third], approvedBy: [first, second] },
  ]);
});

test('the words of a change leave out the parameters that stay', () => {
  const { changes, propose } = open();
  propose(0, { parameters: { ...committee.parameters, openMs: 3456 } });
  expect(changes.list()).toMatchObject([{ words: 'openMs is 3456' }]);
});

test('a proposer pushes out only its own changes', () => {
  const { changes, propose } = open();
  propose(0, stake(5));
  propose(1, stake(5));
  for (let value = 10; value < 30; value++) propose(1, stake(value), stake(100 + value));
  expect(changes.list().map(({ proposedBy }) => proposedBy.join())).toEqual([
    first,
    ...new Array(MAX_CHANGES_PER_PROPOSER).fill(second),
  ]);
});

test('the list outlasts a restart, and ends with its epoch', () => {
  const { changes, stored, propose, vote } = open();
  propose(0, stake(5));
  vote(1, propose(1, stake(5)));
  expect(open(stored).changes.list()).toEqual(changes.list());
  expect(open(stored, { committee: { ...committee, epoch: 1 } }).changes.list()).toEqual([]);
});

test('a change that could never pass is not listed', () => {
  const { changes, propose } = open();
  const [part] = partsOf(kernels, committee, utf8('{"maxRecordBytes":9000}'));
  const foreign = { joins: [{ ...part.joins[0], consent: part.joins[0].consent.toReversed() }] };
  propose(0, {}, { ...stake(5), epoch: 1 }, { leaves: [9] }, foreign);
  expect(changes.list()).toEqual([]);
});

test.for([
  ['{"maxRecordBytes":9000}', 'a record may have 9000 bytes'],
  [`{"maxRecordBytes":${' '.repeat(10_000)}9000}`, 'a record may have 9000 bytes'],
  ['{"addModels":[null]}', 'an amendment that is not valid'],
  ['{"retireModels":[{}],"keepBodiesMs":"x"}', 'an amendment that is not valid'],
  ['[', 'an amendment that is not valid'],
])('an amendment is listed with its words (%#)', ([text, words]) => {
  const { changes, propose } = open();
  propose(0, ...partsOf(kernels, committee, utf8(text)));
  expect(changes.list()).toMatchObject([{ words }]);
});

test('an amendment without its last part says so', () => {
  const { changes, propose } = open();
  propose(0, partsOf(kernels, committee, utf8(`{"maxRecordBytes":${' '.repeat(4000)}9000}`))[0]);
  expect(changes.list()).toMatchObject([{ words: 'an amendment of which 1 of 2 parts were proposed' }]);
});

test('the id covers the chain, the epoch and every key, and a gate has the id of its switch', () => {
  const base = { ...emptyUpgrade(committee), joins: [makeJoin(1)] };
  const [part] = partsOf(kernels, committee, utf8('{}'));
  const places = [{}, { epoch: 1 }, { chainId: new Uint8Array(32) }];
  const keys = Object.entries(makeKeys(2)).map(([name, key]) => ({ ...base, joins: [makeJoin(1, { [name]: key })] }));
  const all = [...places.flatMap((place) => [base, part].map((each) => ({ ...each, ...place }))), ...keys];
  expect(new Set(all.map(changeIdOf)).size).toBe(all.length);
  const toRules3 = { ...emptyUpgrade(committee), parameters: { ...committee.parameters, leadersPerRound: 0 } };
  expect(changeIdOf(gateOf(toRules3))).toBe(changeIdOf(toRules3));
});

test('a text that is no id finds nothing', () => {
  expect(open().changes.bodiesOf('x'.repeat(5000))).toEqual({ bodies: [], hasPassed: false });
});

test('stored changes of format 1 keep their ids, words, approvals and bodies', () => {
  const entries = Object.entries(filesOf('changes-1').json('meta.json'));
  const { changes } = open(new Map(entries.map(([name, hex]) => [name, Uint8Array.fromHex(hex)])));
  const [waiting, passed] = changes.list();
  expect(waiting).toMatchObject({ words: `stake of ${first} is 5`, proposedBy: [first], approvedBy: [second] });
  expect(changes.bodiesOf(waiting.id).hasPassed).toBe(false);
  const { bodies, hasPassed } = changes.bodiesOf(passed.id);
  expect(hasPassed).toBe(true);
  expect(changeIdOf(decodeUpgrade(Uint8Array.fromHex(bodies[0])))).toBe(passed.id);
});
