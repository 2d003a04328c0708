/** A network of four that waits for slow models or for a timeout. All times are the simulator's. */
import { describe, expect, test } from 'vitest';
import { CALM } from '../../src/sim/settings.ts';
import { simulate } from './run.ts';

/** The pause of 20 ms between rounds never grows with this timeout. */
const WITHOUT_GROWTH = { leaderTimeoutMs: 25 };
const ALLOWED_DELAY_MS = 50;

/** Sends records at these times. Returns the bytes that all validators sent, and each decision with its time. */
async function run({ modelMs, sentAtMs = [500], local = {}, leadersPerRound = 0, skewMs = 0 }) {
  let bytes = 0;
  const answers = [];
  const script = (stage) => {
    stage.at(400, () =>
      stage.tamper((_, message) => {
        bytes += message.length;
        return message;
      }),
    );
    for (const [n, atMs] of sentAtMs.entries()) {
      stage.at(atMs, async () => {
        const { records } = stage.validators[n].node.service;
        const { decision } = await records.propose({ kind: 'card', data: { n } }, { timeout: 9000 }, { session: 1 });
        answers[n] = { decision, tookMs: stage.elapsedMs - atMs };
      });
    }
  };
  const partsOf = (index, { agent, clock }) => {
    const opine = async (items) => {
      await new Promise((resolve) => clock.after(modelMs(index, items[0].data.n), resolve));
      return { verdicts: new Uint8Array(items.length).fill(1), p: new Float64Array(items.length) };
    };
    return { agent: Object.assign(Object.create(agent), { opine, ruleFor: () => null, isIdle: false }) };
  };
  await simulate(1, {
    ...CALM,
    leadersPerRound,
    local,
    skewMs,
    partsOf,
    script,
    clients: { ...CALM.clients, proposals: 0 },
    network: { ...CALM.network, delayMs: [1, 2] },
    hostileMs: 4000,
  }).measure();
  return { bytes, answers };
}

async function compare(setup) {
  const own = await run(setup);
  const steady = await run({ ...setup, local: WITHOUT_GROWTH });
  expect(own.answers.map(({ decision }) => decision)).toEqual(steady.answers.map(({ decision }) => decision));
  const delaysMs = own.answers.map(({ tookMs }, n) => tookMs - steady.answers[n].tookMs);
  expect(Math.max(...delaysMs)).toBeLessThanOrEqual(ALLOWED_DELAY_MS);
  return { share: own.bytes / steady.bytes, decisions: own.answers.map(({ decision }) => decision) };
}

describe.each([
  ['rules 3', 0],
  ['rules 2', 1],
])('under %s, the growing pause', (_, leadersPerRound) => {
  test('saves two thirds of the bytes of a record whose models take two seconds', async () => {
    const { share, decisions } = await compare({ leadersPerRound, modelMs: () => 1950 });
    expect(decisions).toEqual(['APPROVED']);
    expect(share).toBeLessThan(1 / 3);
  });

  test('does not delay the last of several slow votes', async () => {
    const { decisions } = await compare({ leadersPerRound, modelMs: (index) => 700 + 410 * index });
    expect(decisions).toEqual(['APPROVED']);
  });

  test('does not delay a record that arrives at another member', async () => {
    const modelMs = (_, n) => (n === 0 ? 1900 : 1);
    const { decisions } = await compare({ leadersPerRound, modelMs, sentAtMs: [500, 1310, 1777] });
    expect(decisions).toEqual(['APPROVED', 'APPROVED', 'APPROVED']);
  });

  test.each([0, 300])(
    'does not delay the end of a voting window, with clocks that are off by %i ms',
    async (skewMs) => {
      const { decisions } = await compare({ leadersPerRound, skewMs, modelMs: (index) => (index < 2 ? 1 : 60_000) });
      expect(decisions).toEqual(['EXPIRED']);
    },
  );
});
