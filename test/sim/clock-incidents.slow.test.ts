import { expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { eventFeed } from '../../src/api/event-feed.ts';
import { probe } from '../../src/api/pages.ts';
import { Rulebook } from '../../src/records/rules/rulebook.ts';
import { parseWindowSet } from '../../src/records/windows/window-set.ts';
import { CALM } from '../../src/sim/settings.ts';
import { seeds } from '../support/seeds.ts';
import { simulate } from './run.ts';

const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const WINDOWS = { kind: 'card', time: 'at', late: '10min', windows: { n: { by: 'card', over: '1d', value: 'count' } } };

/** Runs `steps` in a network that approves three cards a day. */
async function play(validators, steps, rules = Rulebook.EMPTY) {
  let outcome: unknown = 'unfinished';
  const script = (stage) =>
    stage.at(3000, async () => {
      outcome = await steps(actionsOf(stage, run.world.clock)).catch((error) => error);
    });
  const run = simulate(1, {
    ...CALM,
    validators,
    hostileMs: 15 * MINUTE,
    clients: { ...CALM.clients, proposals: 0 },
    script,
  });
  for (const validator of run.validators) {
    const agent = new Agent();
    agent.use({ rulebook: rules });
    const verdictOf = ({ n }) => (n <= 3 ? 'approve' : n > 3 ? 'reject' : 'abstain');
    agent.addModule('limit', ({ data }) => ({ verdict: verdictOf(data), weight: 1 }), ['card'], { windows: ['n'] });
    Object.assign(validator, { windows: [parseWindowSet(WINDOWS)], partsOf: () => ({ agent }) });
  }
  await run.measure();
  if (outcome !== undefined) throw outcome;
}

function actionsOf(stage, clock) {
  const all = stage.validators;
  const it = {
    all,
    stage,
    now: () => Math.floor(clock.nowMs),
    status: () => all[0].node.status(),
    sleep: (ms) => new Promise((resolve) => clock.after(ms, resolve)),
    send: (key, atMs = clock.nowMs, expiryMs?, card = 7) =>
      all[0].node.service.records
        .propose({ kind: 'card', key, data: { card, at: new Date(atMs).toISOString() } }, { expiryMs, timeout: 20_000 })
        .then(
          ({ act }) => act,
          ({ code }) => code,
        ),
    async setClocks(errorMs) {
      for (const each of all) stage.setClock(each, errorMs);
      await it.sleep(3000);
      for (const each of all) each.node.status();
      await it.sleep(5000);
    },
    async restart(validator) {
      stage.restart(validator, 2000);
      await it.sleep(4000);
      validator.node.status();
      await it.sleep(5000);
    },
    async startAhead() {
      for (const each of all) stage.restart(each, 2000);
      await it.sleep(1000);
      await it.setClocks(3 * DAY);
    },
    async moveCommitTime() {
      await it.startAhead();
      await it.send('ahead', clock.nowMs + 3 * DAY);
      await it.setClocks(0);
    },
    async confirm(some = all) {
      for (const { node } of some) await node.service.time.confirm(clock.nowMs);
      await it.sleep(5000);
    },
  };
  return it;
}

test('while commit time is followed, records that came too early count when they are sent again', () =>
  play(1, async (it) => {
    await it.moveCommitTime();
    await it.confirm();
    const [atMs, acts] = [it.now() + 6 * MINUTE, []];
    for (const key of 'abcd') acts.push(await it.send(key, atMs));
    await it.sleep(2 * MINUTE);
    for (const key of 'abcd') acts.push(await it.send(key, atMs));
    expect(acts.join(' ')).toBe('NO NO NO NO YES YES YES NO');
    expect(await it.send(undefined, it.now(), it.now() + 20_000)).toBe('COMMIT_TIME_AHEAD');
  }));

test('while commit time is ahead, the status says so, and a record gets the code on which clients wait', () =>
  play(1, async (it) => {
    await it.moveCommitTime();
    expect(it.status().problem).toBe('COMMIT_TIME_AHEAD');
    expect(it.status().modelProblems).toEqual([expect.stringMatching(/unknown while commit time is ahead/)]);
    expect(await it.send('a')).toBe('CLOCK_SKEW');
    const feed = eventFeed(it.all[0].node.service, [], new AbortController().signal);
    expect((await feed.next()).value).toEqual({ type: 'heartbeat', atMs: expect.any(Number) });
    await feed.return(undefined);
  }));

test.each([2 * HOUR, -2 * HOUR])('a record with the time of a held leap of %i ms is refused', (ms) =>
  play(1, async (it) => {
    await it.setClocks(ms);
    expect([await it.send('a'), it.status().ready]).toEqual(['YES', true]);
    expect([await it.send('b', it.now() + ms), it.status().ready]).toEqual(['CLOCK_SKEW', false]);
    expect(await it.send('c')).toBe('YES');
    await it.setClocks(0);
    expect(it.status().ready).toBe(true);
  }),
);

test('a small leap back does not revive an expired record', () =>
  play(1, async (it) => {
    await it.setClocks(-MINUTE);
    expect(await it.send('a', it.now(), it.now() - 40_000)).toBe('CLOCK_SKEW');
  }));

test.each([1, 4])('after a start of %i validators with clocks that are ahead, limits hold for ten minutes', (size) =>
  play(size, async (it) => {
    const acts = [await it.send('a'), await it.send('b')];
    await it.startAhead();
    for (const key of 'cd') acts.push(await it.send(key, it.now() + 3 * DAY));
    expect(it.status()).toMatchObject({ problem: null, clock: { hasOutlastedWindow: true } });
    await it.sleep(10 * MINUTE);
    acts.push(await it.send('e', it.now() + 3 * DAY));
    expect(acts.join(' ')).toBe('YES YES YES NO YES');
  }),
);

test('the last validator to confirm does not call its right clock wrong, also after a restart', () =>
  play(4, async (it) => {
    await it.moveCommitTime();
    await it.confirm(it.all.slice(1));
    const problems = [it.status().problem];
    await it.restart(it.all[0]);
    problems.push(it.status().problem, await it.send('a'), it.status().problem);
    expect(problems).toEqual(['COMMIT_TIME_AHEAD', 'COMMIT_TIME_AHEAD', 'CLOCK_SKEW', 'COMMIT_TIME_AHEAD']);
    await it.confirm(it.all.slice(0, 1));
    expect(await it.send('a')).toBe('YES');
  }));

test('a validator that started with a clock that is behind reports no stop after the correction', () =>
  play(1, async (it) => {
    await it.send('a');
    it.stage.restart(it.all[0], 2000);
    await it.sleep(1000);
    await it.setClocks(-3 * DAY);
    await it.setClocks(0);
    expect([it.status().clock, await it.send('b')]).toEqual([undefined, 'YES']);
  }));

test('a crash of an idle validator does not look like a long stop', () =>
  play(1, async (it) => {
    for (let minute = 0; minute < 12; minute++) await it.sleep(MINUTE).then(it.status);
    it.stage.crash(it.all[0], 'kill', 2000);
    await it.sleep(5000);
    expect(it.status().clock).toBeUndefined();
  }));

test('a member whose blocks are ahead stops nobody, also after another such member has gone', () =>
  play(4, async (it) => {
    const startAhead = async (validator) => {
      it.stage.restart(validator, 2000);
      await it.sleep(1000);
      it.stage.setClock(validator, MINUTE);
      await it.sleep(8000);
    };
    await startAhead(it.all[3]);
    await it.send('a');
    const { problem } = it.all[3].node.status();
    const codes = ['', '?for=consensus'].map((query) => probe(`/readyz${query}`, () => it.all[3].node.status()).code);
    expect([problem, codes]).toEqual(['CLOCK_SKEW', [503, 200]]);
    it.stage.crash(it.all[3], 'kill', 10 * MINUTE);
    await it.sleep(10_000);
    await startAhead(it.all[2]);
    expect([await it.send('b'), await it.send('c'), it.status().problem]).toEqual(['YES', 'YES', null]);
  }));

test.each(
  seeds(
    [
      [100_000, 1],
      [100_000, 20],
      [DAY, 1],
    ],
    { gate: 0 },
  ),
)('a validator whose clock was %i ms ahead for %i records decides later ones', (errorMs, count) =>
  play(4, async (it) => {
    it.stage.restart(it.all[0], 2000);
    await it.sleep(1000);
    it.stage.setClock(it.all[0], errorMs);
    await it.sleep(8000);
    const early = await Promise.all(Array.from({ length: count }, (_, i) => it.send(`early ${i}`)));
    expect(early).not.toContain('CLOCK_SKEW');
    expect(early).toContain('NOT_YET');
    await it.setClocks(0);
    expect(it.status().problem).toBeNull();
    // The undecided records count against the limit of their card.
    expect(await it.send('later')).toBe(count < 3 ? 'YES' : 'NO');
    expect(await it.send('another card', it.now(), undefined, 8)).toBe('YES');
  }),
);

test.each([0, 3])('after a gradual correction of two clocks, a restart of validator %i ends CLOCK_SKEW', (index) =>
  play(4, async (it) => {
    // Two clocks run fast until they are a minute ahead. Later they run slow until they are right.
    // Their monotonic clocks move with them, so no validator sees a step.
    const startMs = it.now() + MINUTE;
    const gainMs = (fromMs) => Math.floor(Math.min(Math.max(0, it.now() - fromMs) / 2, MINUTE));
    const errorMs = () => gainMs(startMs) - gainMs(startMs + 5 * MINUTE);
    for (const each of it.all.slice(2)) {
      const { partsOf } = each;
      each.partsOf = ({ clock }) => ({
        ...partsOf(),
        clock: {
          now: () => clock.now() + errorMs(),
          systemMs: () => clock.systemMs() + errorMs(),
          after: (delayMs, run) => clock.after(delayMs, run),
        },
      });
      await it.restart(each);
    }
    await it.sleep(3 * MINUTE);
    await it.send('ahead');
    await it.sleep(6 * MINUTE);
    expect(errorMs()).toBe(0);
    expect(await it.send('a')).toBe('CLOCK_SKEW');
    await it.restart(it.all[index]);
    expect(await it.send('a')).toBe('YES');
    for (const { node } of it.all) expect(node.status().problem).toBeNull();
  }),
);

test('a veto that fires only because a long stop does not count yet tells the client to try again', async () => {
  const rules = await Rulebook.of([{ kind: 'card', name: 'daily', when: 'n > 1', verdict: 'veto' }], new Map());
  const steps = async (it) => {
    expect(await it.send('a')).toBe('YES');
    await it.startAhead();
    expect(await it.send('b', it.now() + 3 * DAY)).toBe('NODE_STARTING');
    await it.sleep(11 * MINUTE);
    expect(await it.send('b', it.now() + 3 * DAY)).toBe('YES');
    expect(await it.send('c', it.now() + 3 * DAY)).toBe('RECORD_VETOED');
  };
  await play(1, steps, rules);
});
