import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { encodeTerms, withPart } from '../../src/app/amendment.ts';
import { Modules } from '../../src/app/modules.ts';
import { bodiesUpToMs, firstTerms, recordBytesAfter, retentionIn, statusOfTerms } from '../../src/app/terms.ts';
import { toHex, utf8 } from '../../src/common/bytes.ts';
import { isPqError } from '../../src/common/errors.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { membersAfterAmendment, partIn, partsOf } from '../../src/protocol/committee/amendment-parts.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { canonicalJson, PARAMETER_BOUNDS } from '../../src/protocol/committee/genesis.ts';
import { applyUpgrade, endsEpoch, keysWithUpgrades } from '../../src/protocol/committee/upgrade.ts';
import { encodeUpgrade } from '../../src/protocol/committee/upgrade-codec.ts';
import { upgradeProposal } from '../../src/sim/clients.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { allMalformed, listOf, listOfNew } from '../support/proposal-lists.ts';

const DAY = 86_400_000;
const NOW = 1_000 * DAY;
const kernels = loadKernels();
const committee = committeeOf(kernels, devnetGenesis(4));
const features = { type: 'ngrams', field: 'origin', size: 64, lengths: [2, 3] };
const model = (name, more = {}) => ({
  name,
  kind: 'card',
  features,
  intervalMs: 50,
  ratePerMille: 1000,
  rejectPercent: 50,
  ...more,
});
const AGE = {
  type: 'number',
  field: 'behaviour.age',
  decimals: 0,
  edges: [0, 10, 100],
  centres: [128, 30],
  flagsMissing: false,
};
const LARGE = model('large', { hidden: [16], weights: '0000803e'.repeat(1057) });
const STATE = { records: { keepBodiesMs: 30 * DAY }, learning: { models: [model('first')] } };
const termsOf = (state = STATE) => firstTerms({ application: { name: 'modules', state } });
const partsIn = (text) => partsOf(kernels, committee, utf8(text)).map(partIn);
const apply = (terms, parts, timestampMs = NOW) =>
  parts.reduce((before, part) => withPart(kernels, before, part, { index: 7, timestampMs }), terms);
const amend = (terms, amendment, timestampMs) => apply(terms, partsIn(JSON.stringify(amendment)), timestampMs);
const INVALID = expect.objectContaining({ code: 'AMENDMENT_INVALID' });

describe('the rules for values', () => {
  test.each([
    ['a retention below the first one', { keepBodiesMs: 29 * DAY }],
    ['a retention beyond 100 years', { keepBodiesMs: 36_501 * DAY }],
    ['a retention as text', { keepBodiesMs: `${40 * DAY}` }],
    ['a lower limit', { maxRecordBytes: 8_175 }],
    ['a limit beyond the greatest', { maxRecordBytes: 1_000_001 }],
    ['no limit', { maxRecordBytes: null }],
    ['the present values', { keepBodiesMs: 30 * DAY, maxRecordBytes: 8_176, addModels: [] }],
    ['an unknown field', { maxRecordBytes: 9_000, decide: { card: 'pooled' } }],
    ['a name in use', { addModels: [model('first')] }],
    ['a name that it retires', { addModels: [model('first')], retireModels: ['first'] }],
    ['one name twice', { addModels: [model('a'), model('a')] }],
    ['an unknown model to retire', { retireModels: ['other'] }],
    ['a ninth model', { addModels: [...'abcdefgh'].map((name) => model(name)) }],
    ['models that are no list', { addModels: 'a' }],
  ])('an amendment with %s is refused', (_, amendment) => {
    expect(() => amend(termsOf(), amendment)).toThrow(INVALID);
  });

  test('a raised limit cannot be lowered, and holds only after its commit', () => {
    const raised = amend(termsOf(), { maxRecordBytes: 20_000 });
    expect(() => amend(raised, { maxRecordBytes: 10_000 })).toThrow(INVALID);
    expect([6, 7].map((commit) => recordBytesAfter(raised, commit))).toEqual([8_176, 20_000]);
  });

  test('a network that keeps records for ever cannot begin to delete them', () => {
    expect(() => amend(termsOf({ records: {} }), { keepBodiesMs: 36_500 * DAY })).toThrow(INVALID);
  });

  test('a longer retention brings back no record that was due, and may return to the first one', () => {
    const dueAt = (terms, nowMs) => bodiesUpToMs(retentionIn(terms), nowMs);
    const longer = amend(termsOf(), { keepBodiesMs: 120 * DAY });
    expect([NOW, NOW + 100 * DAY].map((ms) => dueAt(longer, ms))).toEqual([NOW - 30 * DAY, NOW - 20 * DAY]);
    expect(dueAt(amend(termsOf(), { keepBodiesMs: null }), 2 * NOW)).toBe(NOW - 30 * DAY);
    expect(dueAt(amend(longer, { keepBodiesMs: 30 * DAY }), NOW + 100 * DAY)).toBe(NOW + 70 * DAY);
  });

  test('the name of a retired model is never used again', () => {
    const retired = amend(termsOf(), { retireModels: ['first'] });
    expect(statusOfTerms(kernels, retired)).toMatchObject({
      amendments: 1,
      sharedModels: [],
      retiredModels: ['first'],
    });
    expect(() => amend(retired, { addModels: [model('first')] })).toThrow(INVALID);
  });

  test('models that read how accounts behave keep their places, and the other terms of their network can change', () => {
    const reader = model('reader', { kind: 'transaction', features: { type: 'joined', parts: [AGE] } });
    expect(() => amend(termsOf(), { addModels: [reader] })).toThrow(INVALID);
    const terms = termsOf({ ...STATE, learning: { models: [reader] } });
    expect(() => amend(terms, { addModels: [model('other')] })).toThrow(INVALID);
    expect(amend(terms, { maxRecordBytes: 9_000 }).count).toBe(1);
  });

  test('any text gives new terms or a coded error', async () => {
    const spec = fc.dictionary(fc.constantFrom(...Object.keys(LARGE), 'steps'), fc.jsonValue(), { maxKeys: 2 });
    const fields = {
      keepBodiesMs: fc.jsonValue(),
      maxRecordBytes: fc.jsonValue(),
      addModels: fc.array(
        fc.oneof(
          fc.jsonValue(),
          spec.map((more) => model('drawn', more)),
        ),
        { maxLength: 2 },
      ),
      retireModels: fc.array(fc.jsonValue(), { maxLength: 2 }),
    };
    const texts = fc.oneof(fc.string({ minLength: 1 }), fc.record(fields, { requiredKeys: [] }).map(JSON.stringify));
    const isHandled = (text) => {
      try {
        return apply(termsOf(), partsIn(text)).count === 1;
      } catch (error) {
        return isPqError(error);
      }
    };
    await fc.assert(
      fc.property(texts, (text) => void expect(isHandled(text)).toBe(true)),
      { seed: 1, numRuns: 500 },
    );
  });
});

describe('the parts', () => {
  const text = JSON.stringify({ addModels: [LARGE] });
  const parts = partsIn(text);
  const proposalOf = (upgrade) => identifyProposal(kernels, upgradeProposal(upgrade, NOW)).proposal;

  test('only the last part changes the terms, and only when all others are approved', () => {
    expect(parts.map(({ isLast }) => isLast)).toEqual([false, false, true]);
    expect(apply(termsOf(), parts.slice(0, 2))).toMatchObject({ count: 0, state: STATE });
    expect(() => apply(termsOf(), parts.slice(1))).toThrow(INVALID);
    expect(apply(termsOf(), [parts[1], parts[0], parts[2]])).toMatchObject({ count: 1, added: ['large'], parts: [] });
  });

  test('a part whose text its list does not name is refused', () => {
    expect(() => apply(termsOf(), [{ ...parts[0], bytes: partsIn('{}')[0].bytes }])).toThrow(INVALID);
  });

  test('abandoned parts take bounded room', () => {
    const firsts = Array.from({ length: 130 }, (_, i) => partsIn(String(i).padEnd(4_000))[0]);
    expect(apply(termsOf(), firsts).parts).toHaveLength(122);
  });

  test('only the last part ends the epoch and claims its key', () => {
    const proposals = partsOf(kernels, committee, utf8(text)).map(proposalOf);
    const keysOf = keysWithUpgrades(kernels, committee, allMalformed);
    const keyOf = (proposal) => toHex(keysOf(listOfNew([proposal])).keys);
    const ordinary = proposalOf({
      ...partsOf(kernels, committee, utf8('{}'))[0],
      joins: [],
      stakes: [{ author: 0, stake: 2 }],
    });
    expect(proposals.map(endsEpoch)).toEqual([false, false, true]);
    expect(proposals.map((each) => keyOf(each) === keyOf(ordinary))).toEqual([false, false, true]);
    expect(new Set(proposals.map(keyOf)).size).toBe(3);
  });

  test('a join with a usable gate key is no part, whatever its name', () => {
    const [upgrade] = partsOf(kernels, committee, utf8('{}'));
    expect(
      partIn({ ...upgrade, joins: [{ ...upgrade.joins[0], gateKey: new Uint8Array(32).fill(9) }] }),
    ).toBeUndefined();
  });

  test('a full committee can be amended too, and keeps its members', () => {
    const devnet = devnetGenesis(12);
    const full = committeeOf(kernels, { ...devnet, parameters: { ...devnet.parameters, leadersPerRound: 0 } });
    const [upgrade] = partsOf(kernels, full, utf8('{}'));
    expect(partIn(upgrade)).toMatchObject({ isLast: true });
    expect(() => applyUpgrade(full, upgrade)).not.toThrow();
    expect(membersAfterAmendment(full).validators).toEqual(full.validators);
  });

  test('an amendment moves maxExpiryMs by one millisecond, within its bounds', () => {
    const after = (maxExpiryMs) =>
      membersAfterAmendment({ ...committee, parameters: { maxExpiryMs } }).parameters.maxExpiryMs;
    const [least, most] = PARAMETER_BOUNDS.maxExpiryMs;
    expect([60_000, 60_001, least, most].map(after)).toEqual([60_001, 60_000, least + 1, most - 1]);
  });

  test('a text that needs more than 61 parts is refused', () => {
    expect(partsIn(' '.repeat(61 * 3_309))).toHaveLength(61);
    expect(() => partsIn(' '.repeat(61 * 3_309 + 1))).toThrow(INVALID);
  });
});

describe('the state', () => {
  function application(state = STATE) {
    const modules = new Modules({ kernels, chainId: committee.chainId, rules: {}, seed: new Uint8Array(16) });
    modules.initChain(state);
    return modules;
  }
  const commit = (modules, amendmentParts = []) =>
    modules.finalizeBlock({
      index: modules.info().lastIndex + 1,
      timestampMs: NOW,
      approved: listOf([]),
      amendmentParts,
    });
  const piecesOf = (modules) => Array.from(modules.snapshot().pieces, (piece) => piece.slice());

  test.each([
    ['its first model', { records: STATE.records }, { addModels: [LARGE] }, ['large']],
    ['a replaced model', STATE, { addModels: [LARGE], retireModels: ['first'] }, ['large']],
    ['no model left', STATE, { retireModels: ['first'] }, []],
    ['a higher limit', STATE, { maxRecordBytes: 9_000 }, ['first']],
  ])('a network with %s continues alike from a snapshot after each part', (_, state, amendment, names) => {
    const running = application(state);
    for (const part of partsIn(JSON.stringify(amendment))) {
      const before = toHex(running.info().stateRoot);
      expect(toHex(commit(running, [part]).stateRoot)).not.toBe(before);
      const restored = application(state);
      restored.restore(piecesOf(running), running.info());
      expect(restored.terms).toEqual(running.terms);
      expect(commit(restored)).toEqual(commit(running));
    }
    expect(running.sharedModels.map(({ spec }) => spec.name)).toEqual(names);
  });

  test('long terms go into one snapshot after another', () => {
    const modules = application();
    const addModels = [...'abcdefg'].map((name) => ({ ...LARGE, name }));
    for (const part of partsIn(JSON.stringify({ addModels }))) commit(modules, [part]);
    expect(piecesOf(modules)).toEqual(piecesOf(modules));
  });

  test('the state root covers the terms', () => {
    const rootOf = (maxRecordBytes) => commit(application(), partsIn(JSON.stringify({ maxRecordBytes }))).stateRoot;
    expect(rootOf(9_000)).not.toEqual(rootOf(9_001));
  });

  test('a model that stays keeps what it has learned', () => {
    const modules = application();
    const [first] = modules.sharedModels;
    commit(modules, partsIn(JSON.stringify({ addModels: [model('second')] })));
    expect(modules.sharedModels[0]).toBe(first);
  });

  test('a bad amendment that is approved all the same changes nothing', () => {
    expect(commit(application(), partsIn('{"maxRecordBytes":1}'))).toEqual(commit(application()));
  });

  test.each(['{', 'null', '{"state":7}', '{"state":{"records":{}},"count":0.5}'])(
    'a snapshot with the terms %s is refused with a code',
    (text) => {
      const pieces = [Uint8Array.of(255, ...utf8(text)), ...piecesOf(application())];
      expect(() => application().restore(pieces, application().info())).toThrow(
        expect.objectContaining({ code: expect.stringMatching(/^(APP|JSON)_/) }),
      );
    },
  );
});

test('the published vectors hold', () => {
  const { chainId, epoch, amendments } = JSON.parse(
    readFileSync(new URL('../protocol/amendment-vectors.json', import.meta.url), 'utf8'),
  );
  expect({ chainId: toHex(committee.chainId), epoch: committee.epoch }).toEqual({ chainId, epoch });
  for (const { state, text, commit, timeMs, bodyHashes, terms } of amendments) {
    const upgrades = partsOf(kernels, committee, utf8(text));
    expect(upgrades.map((upgrade) => toHex(kernels.sha3_256(encodeUpgrade(upgrade))))).toEqual(bodyHashes);
    const place = { index: commit, timestampMs: timeMs };
    const after = upgrades.reduce(
      (before, upgrade) => withPart(kernels, before, partIn(upgrade), place),
      termsOf(state),
    );
    expect(new TextDecoder().decode(encodeTerms(after))).toBe(terms);
    expect(canonicalJson(JSON.parse(text))).toBe(text);
  }
});
