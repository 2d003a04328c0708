/** Simulated validators that review loans. Validator 3 lies: it votes on rulings as `lie` says, unless that is undefined, and proposes anything. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { moduleOfCheck } from '../../../src/agent/check.ts';
import { opinionOf } from '../../../src/agent/opinion.ts';
import { RULING_KIND, recordProposal } from '../../../src/app/record-format.ts';
import { AnswerVerifier } from '../../../src/client/http/answer-verifier.ts';
import { fromHex, toHex, utf8 } from '../../../src/common/bytes.ts';
import { encodeProposal } from '../../../src/protocol/blocks/proposal.ts';
import { CALM } from '../../../src/sim/settings.ts';
import { simulate } from '../../sim/run.ts';

export const LIAR = 3;
export const HONEST = [0, 1, 2];
export const WITHIN_MS = 600_000;
const P = { a: 0, r: 1, '-': 0.5 };

/** A loan on which validator i votes `votes[i]`, and on which its slow model says `slow[i]`: a (approve), r (reject) or - (abstain). */
export function loan(key, votes = '----', slow = '----') {
  return { kind: 'loan', ...(key && { key }), data: { votes, slow } };
}

/**
 * `terms(i)`: the terms of validator i at each start; null if it has no setting. A case needs its sender only if they say so.
 * `check(i, data)`: its check.
 * `partsOf(i, parts, validator, hold)`: other parts. `hold(promise)` stops the clock for real work.
 */
export async function reviewNetwork({
  terms = () => ({}),
  settings = {},
  seed = 1,
  begins = true,
  check,
  partsOf: otherParts,
} = {}) {
  const net = { lie: '-', judged: [], logs: [[], [], [], []], lines: [[], [], [], []], events: [] };
  const held = [];
  const hold = (promise) => {
    held.push(promise);
    return promise;
  };
  const partsOf = (index, parts) => {
    const { agent, application, clock, log } = parts;
    const models = (field, ms) => async (items) => {
      net.judged.push(...items.map(({ kind }) => ({ index, field, kind })));
      await new Promise((resolve) => clock.after(ms, resolve));
      return opinionOf(
        Float64Array.from(items, ({ data }) => P[(net[field] ?? data[field])?.[index] ?? 'a']),
        0.7,
      );
    };
    const slow = { config: agent.config, opine: models('slow', net.slowMs ?? 5_000) };
    const own = terms(index) && {
      withinMs: WITHIN_MS,
      limit: 10_000,
      needsSender: false,
      models: slow,
      ...terms(index),
    };
    return {
      agent: {
        ...agent,
        opine: models('votes', 2),
        functionsFor: () =>
          check
            ? [
                {
                  name: 'names',
                  isCheck: true,
                  module: moduleOfCheck('names', ({ data }) => check(index, data), ['loan']),
                },
              ]
            : [],
        modelId: () => new Uint8Array(32).fill(index + 1),
        noteLabel: (_item, reject, _isHeldOut, isFinding) => net.labels.push([index, reject, isFinding]),
      },
      review: own ? { [own.kind ?? 'loan']: own } : {},
      reviewVoter: (honest) => ({
        problemOf: (payload, position) => (index === LIAR ? null : honest.problemOf(payload, position)),
        ruleOn(payload, position) {
          const isRuling = payload.statedKindOf(position) === RULING_KIND;
          const lies = isRuling && net.lie !== undefined && (index === LIAR || net.doAllLie);
          return lies ? P[net.lie] : honest.ruleOn(payload, position);
        },
      }),
      log: (line) => {
        net.logs[index].push(line.code);
        net.lines[index].push(line);
        log(line);
      },
      ...(index === LIAR && { application: Object.create(null, lenient(application)) }),
      ...otherParts?.(index, parts, simulation.validators[index], hold),
    };
  };
  const clients = { ...CALM.clients, proposals: 0 };
  const network = { ...CALM.network, calmDelayMs: [20, 30] };
  const simulation = simulate(seed, { ...CALM, hostileMs: 0, clients, network, ...settings, partsOf });
  const { world, validators, invariants } = simulation;
  const verifier = new AnswerVerifier(world.kernels, world.genesis);
  let serial = 0;
  Object.assign(net, {
    world,
    validators,
    labels: [],
    reviews: (index) => validators[index].node.service.reviews,
    archive: (index = 0) => validators[index].node.service.archive,
    async run(ms) {
      const endMs = world.clock.nowMs + ms;
      do {
        await nextTurn();
        while (held.length > 0) await Promise.all(held.splice(0)).then(nextTurn);
        invariants.raise();
      } while (world.clock.step(endMs));
    },
    /** Lets time pass until the promise is settled. */
    async wait(promise) {
      let isSettled = false;
      const settled = () => (isSettled = true);
      promise.then(settled, settled);
      while (!isSettled) await net.run(5);
      return promise;
    },
    proposalOf(record, salt = new Uint8Array(new Float64Array([0, ++serial]).buffer)) {
      const expiryMs = Math.floor(world.clock.nowMs) + 20_000 + (++serial % 1000);
      return recordProposal(world.kernels, record, salt, expiryMs, world.genesis.application.decide);
    },
    /** Returns the id of each proposal, or the code of its refusal. */
    async submit(index, proposals) {
      const results = await net.wait(
        validators[index].node.service.proposals.submit(proposals.map((p) => encodeProposal(p))),
      );
      return results.map((result) => (result.taken ? toHex(result.id) : result.code));
    },
    /** Returns the id after the decision. */
    async propose(index, record, ms = 3_500) {
      const [id] = await net.submit(index, [record.body ? record : net.proposalOf(record)]);
      await net.run(ms);
      return id;
    },
    decided: (id, index = 0) => net.archive(index).byId(fromHex(id)).decided,
    get: (which, index = 0, options = {}) => net.wait(validators[index].node.service.records.get(which, options)),
    review: async (id, index = 0) => (await net.get(id, index)).review,
    /** Calls as a client does, and lets the case open. */
    async call(index, record, options = {}) {
      const outcome = await net.wait(
        validators[index].node.service.records.propose(record, { timeout: 20_000, ...options }),
      );
      await net.run(500);
      return outcome;
    },
    list: (query = {}, index = 0) =>
      validators[index].node.service.finder.page({ after: '0', ...query }, 1000, '').outcomes,
    verifier,
    saltFor(id) {
      const { cursor, entry } = net.archive().byId(fromHex(id));
      return world.kernels
        .sha3_256(utf8(`pq/ruling/1 ${id} ${cursor.commit} ${cursor.position} ${entry.timeMs}`))
        .subarray(0, 16);
    },
    /** Checks the answer of validator 0 about a record as a client does. `review` replaces that of the answer. */
    async verify(id, review?) {
      const outcome = await net.wait(validators[0].node.service.records.get(id, { proof: true }));
      return verifier.verifyAnswer({ ...outcome, ...(review && { review }) }, { id });
    },
    async answer(id, answer, indexes = HONEST) {
      for (const index of indexes) await net.wait(net.reviews(index).answer(id, answer, 'desk'));
    },
    /** All rulings that were approved and carried out. */
    rulings: () =>
      [...net.archive().after({ commit: 0, position: 0 })]
        .filter(({ kind, decided }) => kind === RULING_KIND && decided.decision === 'APPROVED' && decided.receipt === 0)
        .map((decision) => decision.record().data)
        .filter(({ of }) => of !== undefined),
    async restart(index, downMs = 500) {
      validators[index].crash('power');
      await net.run(downMs);
      await net.wait(validators[index].start());
    },
  });
  await simulation.measure();
  if (begins) await net.run(3_000);
  validators[0].node.service.events.subscribe(['review', 'alarm'], (event) => net.events.push(event));
  return net;
}

/** The members of an application whose check lets everything pass. */
function lenient(application) {
  const members = {};
  for (let each = application; each !== Object.prototype; each = Object.getPrototypeOf(each)) {
    for (const name of Object.getOwnPropertyNames(each)) {
      const get = () =>
        typeof application[name] === 'function' ? application[name].bind(application) : application[name];
      members[name] = { get, enumerable: true };
    }
  }
  return { ...members, check: { value: () => null, enumerable: true } };
}
