/** The votes that a slow or failing model or module costs. The clock is virtual, with a time limit of 500 ms and a voting window of 2000 ms. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { SILENCE_IS_DOWN_MS } from '../../src/agent/limits.ts';
import type { Model } from '../../src/agent/model.ts';
import { VERDICT } from '../../src/agent/opinion.ts';
import { EnsembleModel } from '../../src/agent/pooling/ensemble-model.ts';
import { SimpleModel } from '../../src/agent/simple-model.ts';
import { recordData } from '../../src/node/drive/described.ts';
import type { ProposalData } from '../../src/records/proposals.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const never = () => new Promise<never>(() => undefined);
const loan = (data = {}) => recordData({ kind: 'loan', data });
const loans = (count: number) => Array.from({ length: count }, () => loan());
const [GOOD, FRAUD, TRAP] = [loan(), loan({ fraud: true }), loan({ trap: true })];
const pOf = ({ data }: ProposalData) => (data.fraud ? 0.99 : 0.01);
const model = (name: string, score: Model['score']): Model => ({ name, kind: 'loan', sha256: name, score });
const sound = (name = 'sound') => model(name, async (items) => Float64Array.from(items, pOf));
const APPROVES = { verdict: 'approve', weight: 10 } as const;

function agentOf(...models: Model[]) {
  const agent = new Agent();
  for (const each of models) agent.addModel(each);
  return agent;
}

/** The verdicts as letters, `A`pprove, `R`eject and `-`; null for no vote. */
async function verdictsOf(agent: Agent, items: readonly ProposalData[], owner = 0) {
  const opinion = await agent.opine(items, undefined, owner);
  const letters = { [VERDICT.APPROVE]: 'A', [VERDICT.REJECT]: 'R', [VERDICT.ABSTAIN]: '-' } as Record<number, string>;
  return opinion && Array.from(opinion.verdicts, (verdict) => letters[verdict]).join('');
}

async function inWindow<Result>(pending: Promise<Result>): Promise<Result> {
  await vi.advanceTimersByTimeAsync(2100);
  return pending;
}
const vote = (agent: Agent, items: readonly ProposalData[]) => inWindow(verdictsOf(agent, items));

/** The ways in which a model fails on a list that contains a trap. */
const FAULTS: Record<string, (items: readonly ProposalData[], deadlineMs: number) => unknown> = {
  hangs: never,
  'answers after a minute': (items) => sleep(60_000).then(() => Float64Array.from(items, pOf)),
  'gives up at its deadline': (_, deadlineMs) => sleep(deadlineMs).then(() => null),
  rejects: () => Promise.reject(new Error('out of order')),
  'throws something that is no error': () => {
    throw Object.create(null);
  },
  'returns nothing': () => undefined,
  'returns too few numbers': () => new Float64Array(0),
  'returns a negative number': (items) => Float64Array.from(items, (item) => (item.data.trap ? -3 : pOf(item))),
  'returns null for a number': (items) => items.map((item) => (item.data.trap ? null : pOf(item))),
};
const faulty = (fault: string) =>
  model('faulty', ((items, deadlineMs) =>
    items.some(({ data }) => data.trap)
      ? FAULTS[fault]!(items, deadlineMs)
      : sound().score(items, 0)) as Model['score']);

describe.each(Object.keys(FAULTS))('a model that %s on one record', (fault) => {
  const BAD_TRAP = loan({ trap: true, fraud: true });

  test('costs that record alone, is named in the log, and judges the next block', async () => {
    const agent = agentOf(faulty(fault));
    const told: string[] = [];
    agent.onProblem((message) => told.push(message));
    expect(await vote(agent, [GOOD, TRAP, FRAUD, GOOD])).toBe('A-RA');
    expect(told).toEqual([expect.stringMatching(/^The model faulty (failed|needed more than 500 ms)/)]);
    expect(agent.stats().problems).toHaveLength(1);
    expect(await vote(agent, [GOOD, FRAUD])).toBe('AR');
    expect(agent.stats().problems).toEqual([]);
  });

  test('lets modules reject that record, but not approve it', async () => {
    const agent = agentOf(faulty(fault));
    agent.addModule('rule', ({ data }) => ({ verdict: data.fraud ? 'reject' : 'approve', weight: 10 }));
    expect(await vote(agent, [GOOD, TRAP])).toBe('A-');
    expect(await vote(agent, [GOOD, BAD_TRAP])).toBe('AR');
  });

  test('lets the other models reject that record, but not approve it', async () => {
    for (const agent of [
      agentOf(sound(), faulty(fault)),
      agentOf(sound('other'), new EnsembleModel([sound(), faulty(fault)])),
    ]) {
      agent.addModule('eager', { verdict: 'approve', weight: 0.1 });
      expect(await vote(agent, [TRAP, GOOD])).toBe('-A');
      expect(await vote(agent, [BAD_TRAP, GOOD])).toBe('RA');
    }
  });

  test.each(['own', 'shared'])('is not replaced by its partner if it is the %s model', async (role) => {
    const unsure = (base: Model) =>
      model('own', async (items, deadlineMs) =>
        items.some(({ data }) => data.trap) ? base.score(items, deadlineMs) : new Float64Array(items.length).fill(0.25),
      );
    const agent = agentOf(unsure(role === 'own' ? faulty(fault) : sound()));
    agent.shareModel(role === 'shared' ? faulty(fault) : sound());
    for (let i = 0; i < 20; i++) agent.noteLabel(i % 2 === 0 ? FRAUD : GOOD, i % 2 === 0);
    await vi.advanceTimersByTimeAsync(100);
    expect(agent.isSharing('loan')).toBe(true);
    expect(await vote(agent, [GOOD, TRAP])).toBe('A-');
    expect((await inWindow(agent.opine([GOOD, TRAP]))).failed).toEqual(Uint8Array.of(0, 1));
  });

  test('marks that record as failed', async () => {
    const opinion = await inWindow(agentOf(faulty(fault)).opine([GOOD, TRAP, recordData({ kind: 'other', data: {} })]));
    expect([...opinion!.failed!]).toEqual([0, 1, 0]);
  });
});

test.each([
  ['hangs', never],
  ['throws', () => Promise.reject(new Error('the list is offline'))],
  ['returns no verdict', () => ({ verdict: 'yes', weight: 1 })],
])('a module that %s on two records keeps the model from approving these, and no others', async (_, fault) => {
  const agent = agentOf(sound());
  agent.addModule('sanctions', ({ data }) => (data.trap ? fault() : { verdict: 'abstain', weight: 1 }) as never);
  expect(await vote(agent, [GOOD, FRAUD, TRAP, loan({ trap: true, fraud: true })])).toBe('AR-R');
  expect(agent.stats().modulesLeftOut).toBe(2);
});

describe('a model without an opinion', () => {
  const reads = (field: string, kind = 'loan') => SimpleModel.of({ kind, input: [field], weights: [0], bias: -5 });

  test('does not leave the approval to modules, even if it is for every kind and the record lacks its fields', async () => {
    const silent = model('silent', async (items) => new Float64Array(items.length).fill(Number.NaN));
    const verdicts = [silent, reads('risk'), reads('risk', '*')].map((each) => {
      const agent = agentOf(each);
      agent.addModule('eager', APPROVES);
      return verdictsOf(agent, [loan(), loan({ risk: 'high' })]);
    });
    expect(await inWindow(Promise.all(verdicts))).toEqual(['--', '--', '--']);
  });

  test('with combine: mean, leaves the vote to other models if a field is absent, but not if it cannot read a value', async () => {
    const agent = agentOf(reads('risk'), reads('amount'));
    agent.configure({ combine: { loan: 'mean' } });
    const items = [loan({ amount: 1 }), loan({ amount: 1, risk: 'high' })];
    expect(await vote(agent, items)).toBe('A-');
    expect((await inWindow(agent.opine(items)))!.failed).toBeUndefined();
  });
});

describe('load', () => {
  /** Does one piece of work at a time, and finishes it whether or not anybody still waits. */
  function worker() {
    let tail: Promise<unknown> = Promise.resolve();
    return (ms: number) => {
      tail = tail.then(() => sleep(ms));
      return tail;
    };
  }
  const AGENTS: Record<string, (msOf: (item: ProposalData) => number) => Agent> = {
    model: (msOf) => {
      const work = worker();
      const score: Model['score'] = (items) =>
        work(items.reduce((sum, item) => sum + msOf(item), 0)).then(() => Float64Array.from(items, pOf));
      return agentOf(model('serial', score));
    },
    module: (msOf) => {
      const [agent, work] = [new Agent(), worker()];
      agent.addModule('serial', (item) => work(msOf(item)).then(() => APPROVES));
      return agent;
    },
  };

  test.each(Object.keys(AGENTS))('on a %s gives a whole vote or none, and never an abstention', async (name) => {
    const seen = new Set<string>();
    for (const [ms, count, gapMs] of [
      [100, 30, 300],
      [100, 8, 200],
      [400, 1, 50],
      [300, 3, 700],
      [20, 128, 500],
    ] as const) {
      const agent = AGENTS[name]!(() => ms);
      const votes = [];
      for (let block = 0; block < 12; block++) {
        votes.push(verdictsOf(agent, loans(block % 2 === 0 ? count : 1), block % 3));
        await vi.advanceTimersByTimeAsync(gapMs);
      }
      for (const verdicts of await inWindow(Promise.all(votes))) seen.add(verdicts?.replace(/A+/, 'A') ?? 'none');
    }
    expect(seen).toEqual(new Set(['A', 'none']));
  });

  test.each(Object.keys(AGENTS))('from a slow record does not make the %s abstain on the next block', async (name) => {
    const agent = AGENTS[name]!(({ data }) => (data.trap ? 1500 : 10));
    const slow = verdictsOf(agent, [TRAP], 1);
    await vi.advanceTimersByTimeAsync(100);
    expect(await inWindow(Promise.all([slow, verdictsOf(agent, [GOOD], 2)]))).toEqual(['-', 'A']);
  });

  test.each(Object.keys(AGENTS))('from a record that blocks the %s for long causes no vote', async (name) => {
    const agent = AGENTS[name]!(({ data }) => (data.trap ? 9000 : 10));
    const votes = [];
    for (const block of [[GOOD], [TRAP], [GOOD], [GOOD, GOOD], [GOOD], [GOOD], [GOOD]])
      votes.push(await vote(agent, block));
    expect(votes).toEqual(['A', '-', null, null, null, 'A', 'A']);
  });

  test('is not assumed if calls hang for ever, but others are answered', async () => {
    const agent = agentOf(faulty('hangs'));
    const votes = [];
    for (const item of [GOOD, TRAP, TRAP, TRAP]) votes.push(await vote(agent, [item]));
    expect(votes).toEqual(['A', '-', '-', '-']);
  });

  test('of records that are slow only together is judged one by one', async () => {
    const crowded = model('crowded', (items) => (items.length > 1 ? never() : sound().score(items, 0)));
    expect(await vote(agentOf(crowded), [GOOD, FRAUD, GOOD])).toBe('ARA');
  });

  test('is logged, and no stream of other records hides a slow one', async () => {
    const agent = new Agent();
    const told: string[] = [];
    agent.onProblem((message) => told.push(message));
    agent.addModule('slow', ({ data }) => (data.trap ? never() : sleep(30).then(() => APPROVES)));
    const votes = [verdictsOf(agent, [TRAP, GOOD])];
    for (let block = 0; block < 100; block++) {
      await vi.advanceTimersByTimeAsync(20);
      votes.push(verdictsOf(agent, [GOOD], 1));
    }
    expect(new Set(await inWindow(Promise.all(votes)))).toEqual(new Set(['-A', 'A']));
    expect(await vote(agent, new Array(10).fill(TRAP))).toBeNull();
    expect(told.at(-1)).toContain('casts no vote');
  });
});

test('a model that answers nothing for long stops costing the records of other kinds their votes, and may come back', async () => {
  let isDown = true;
  const agent = agentOf(model('down', (items) => (isDown ? never() : sound().score(items, 0))));
  agent.addModule('orders', APPROVES, ['order']);
  const block = [...loans(10), recordData({ kind: 'order', data: {} })];
  for (let ms = 0; ms < SILENCE_IS_DOWN_MS; ms += 2000) await vote(agent, block);
  expect(await vote(agent, block)).toBe('----------A');
  isDown = false;
  expect(await vote(agent, block)).toBe('AAAAAAAAAAA');
});

test.each([5000, 10_000])('a model that needs nearly all of a timeoutPhase of %i ms votes', async (timeoutPhase) => {
  const slow = model('slow', (items) => sleep(0.9 * timeoutPhase).then(() => Float64Array.from(items, pOf)));
  const agent = agentOf(slow);
  agent.configure({ timeoutPhase });
  // The narrowest window that a node accepts.
  const pending = agent.opine([GOOD, FRAUD], timeoutPhase, 0, 2 * timeoutPhase);
  await vi.advanceTimersByTimeAsync(2 * timeoutPhase);
  expect([...(await pending)!.verdicts]).toEqual([VERDICT.APPROVE, VERDICT.REJECT]);
});

test('in a wide voting window, a second slow record does not hold its block until the records expire', async () => {
  const agent = agentOf(faulty('hangs'));
  agent.configure({ timeoutPhase: 10_000 });
  for (let block = 0; block < 2; block++) {
    const done = vi.fn();
    void verdictsOf(agent, [TRAP]).then(done);
    await vi.advanceTimersByTimeAsync(16_000);
    expect(done).toHaveBeenCalledWith('-');
  }
});

test('records that fail in turn with good ones do not fill the log', async () => {
  const agent = agentOf(faulty('rejects'));
  const told: string[] = [];
  agent.onProblem((message) => told.push(message));
  for (let i = 0; i < 100; i++) await agent.opine([i % 2 === 0 ? TRAP : GOOD]);
  expect(told).toHaveLength(3);
});

test('a closed agent gives up the calls that still run, and leaves no timer', async () => {
  const agent = agentOf(faulty('hangs'));
  const pending = verdictsOf(agent, [TRAP]);
  await agent.close();
  await vi.advanceTimersByTimeAsync(50);
  expect([await pending, vi.getTimerCount()]).toEqual([null, 0]);
});
