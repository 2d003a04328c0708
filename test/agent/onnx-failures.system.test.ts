/** Rows that hang or crash a real child process. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { OnnxModel } from '../../src/agent/onnx-model.ts';
import { ModelChild } from '../../src/agent/processes/child.ts';
import { Pace } from '../../src/agent/processes/pace.ts';
import { ModelPool } from '../../src/agent/processes/pool.ts';
import type { Failure } from '../../src/records/budget.ts';
import { budgetOf } from './budget.ts';
import { slowForBigAmounts, torchMlp, transaction, write } from './fixtures.ts';

const QUICK = transaction({ amount: 0.1 });
const SLOW = transaction({ amount: 1e12 });
const hasSlow = (columns) => columns.rows().some(([amount]) => amount === 1e12);

async function setUp(limitMs: number) {
  const pool = await ModelPool.start();
  onTestFinished(() => pool.close());
  const file = write(slowForBigAmounts(), { kind: 'transaction', input: ['log1p(amount)'] });
  const model = await OnnxModel.open(file, { pool });
  const failures: Failure[] = [];
  const score = async (items: (typeof QUICK)[], changes = {}) => {
    const p = await model.scoreInBudget(
      items,
      budgetOf({ limitMs, onFailure: (each) => failures.push(each), ...changes }),
    );
    return p && [...p];
  };
  return { pool, score, failures };
}

test('a row that never ends costs only itself: not its list, nor the lists that share its run or wait behind it', async () => {
  const { score, failures } = await setUp(300);
  const lists = [score([QUICK]), score([QUICK, SLOW, QUICK]), score([QUICK]), score([QUICK], { owner: 1 })];
  expect(await Promise.all(lists)).toEqual([[0.5], [0.5, Number.NaN, 0.5], [0.5], [0.5]]);
  expect(failures).toEqual([{ cause: 'late' }]);
});

test('after a late run, the other rows need few messages, and work on a decided block is dropped', async () => {
  const { score, failures } = await setUp(300);
  await score(new Array(8).fill(QUICK));
  const spy = vi.spyOn(ModelChild.prototype, 'ask');
  onTestFinished(() => spy.mockRestore());
  const items = Array.from({ length: 128 }, (_, i) => (i === 100 ? SLOW : QUICK));
  const lists = [score(items), score([QUICK], { owner: 1, isWanted: () => false })];
  expect(await Promise.all(lists)).toEqual([items.map((item) => (item === SLOW ? Number.NaN : 0.5)), null]);
  expect(failures).toEqual([{ cause: 'late' }]);
  expect(spy.mock.calls.length).toBeLessThan(64);
});

test('a row that crashes its process costs only itself', async () => {
  const { score, failures } = await setUp(30_000);
  const { ask } = ModelChild.prototype;
  const spy = vi.spyOn(ModelChild.prototype, 'ask').mockImplementation(function (this: ModelChild, question, onStep) {
    const answer = ask.call(this, question, onStep);
    if (question.op === 'score' && hasSlow(question.rows)) process.kill(this.pid!, 'SIGKILL');
    return answer;
  });
  onTestFinished(() => spy.mockRestore());
  expect(await score([QUICK, SLOW, QUICK])).toEqual([0.5, Number.NaN, 0.5]);
  expect(failures).toMatchObject([{ cause: 'error', error: { code: 'MODEL_CHILD' } }]);
});

test.skipIf(process.platform !== 'linux')('a row whose process gets no processor is not to blame', async () => {
  // The first run of a new process is slower than the later ones, so the limit leaves room for it.
  const { pool, score, failures } = await setUp(1000);
  const [pid] = pool.pids();
  process.kill(pid!, 'SIGSTOP');
  expect(await score([QUICK], { untilMs: performance.now() + 1500 })).toBeNull();
  // This one waits while the stopped child is replaced, and while another model is loaded.
  const waiting = score([QUICK]);
  await expect.poll(() => pool.pids().includes(pid!), { timeout: 30_000 }).toBe(false);
  await pool.load('other', torchMlp('Sigmoid'));
  expect([await waiting, failures]).toEqual([[0.5], []]);
});

test('a model whose sizes follow its values has a spare child before a row hangs, and each author gets one child and runs of its own', async () => {
  const { pool, score, failures } = await setUp(30_000);
  for (const owner of [1, 9]) await score([QUICK], { owner });
  await expect.poll(() => pool.stats().children, { timeout: 30_000 }).toBe(2);
  for (const _ of [0, 1]) void score([SLOW], { owner: 9 });
  const isQuick = vi.spyOn(Pace.prototype, 'isQuick').mockReturnValue(true);
  onTestFinished(() => isQuick.mockRestore());
  const runs = spyOnRuns();
  expect(await Promise.all([1, 2, 3].map((owner) => score([QUICK], { owner })))).toEqual([[0.5], [0.5], [0.5]]);
  expect(runs).toEqual([1, 1, 1]);
  expect([failures, pool.stats().restarts]).toEqual([[], 0]);
});

test('such a model has its spare child at once when it replaces one that several authors have used', async () => {
  const agent = new Agent();
  onTestFinished(() => agent.close());
  const old = await agent.loadModel(
    write(torchMlp('Sigmoid'), { kind: 'transaction', input: ['amount', 'log1p(amount)'] }),
  );
  for (const author of [1, 9]) await agent.opine([QUICK], 500, author, 30_000);
  const model = await agent.replaceModel(
    old,
    write(slowForBigAmounts(), { kind: 'transaction', input: ['log1p(amount)'] }),
  );
  expect(model.pool.stats().children).toBe(2);
});

test('a model with fixed sizes needs no spare child', async () => {
  const pool = await ModelPool.start();
  onTestFinished(() => pool.close());
  const file = write(torchMlp('Sigmoid'), { kind: 'transaction', input: ['amount', 'log1p(amount)'] });
  const model = await OnnxModel.open(file, { pool });
  const start = vi.spyOn(ModelChild, 'start');
  onTestFinished(() => start.mockRestore());
  for (const owner of [1, 2]) await model.scoreInBudget([QUICK], budgetOf({ owner }));
  expect(start).not.toHaveBeenCalled();
});

/**
 * Owner 9 is the liar. All have had quick rows, and the first list keeps the child busy while the others gather. The pool is not told that
 * the model can hang, as with a fault that no graph shows.
 */
async function setUpShared(limitMs) {
  const { load } = ModelPool.prototype;
  vi.spyOn(ModelPool.prototype, 'load').mockImplementationOnce(function (model, bytes, plan) {
    return load.call(this, model, bytes, { ...plan, canHang: false });
  });
  // One garbage collection in a child can make rows look slow, and then fewer of them share a run.
  const isQuick = vi.spyOn(Pace.prototype, 'isQuick').mockReturnValue(true);
  const rowsWithin = vi.spyOn(Pace.prototype, 'rowsWithin').mockReturnValue(512);
  onTestFinished(() => {
    for (const spy of [ModelPool.prototype.load, isQuick, rowsWithin]) spy.mockRestore();
  });
  const { score, failures } = await setUp(limitMs);
  const owners = [1, 9, 2, 3];
  for (let turn = 0; turn < 10; turn++) for (const owner of owners) await score(Array(16).fill(QUICK), { owner });
  const scoreAll = (ofLiar, changes = {}) => {
    void score([QUICK], { owner: 1 });
    return Promise.all(owners.map((owner) => score(owner === 9 ? ofLiar : [QUICK, QUICK], { owner, ...changes })));
  };
  return { scoreAll, failures };
}

function spyOnRuns(onRun = (_child, _rows) => undefined) {
  const { ask } = ModelChild.prototype;
  const runs = [];
  const spy = vi.spyOn(ModelChild.prototype, 'ask').mockImplementation(function (question, onStep) {
    const answer = ask.call(this, question, onStep);
    if (question.op === 'score') runs.push(question.rows.length);
    if (question.op === 'score') onRun(this, question.rows);
    return answer;
  });
  onTestFinished(() => spy.mockRestore());
  return runs;
}

const HONEST = [0.5, 0.5];

test('authors with quick rows share a run, and each is told its time at work', async () => {
  const { scoreAll } = await setUpShared(500);
  const [runs, workMs] = [spyOnRuns(), []];
  expect(await scoreAll([QUICK], { onWork: (ms) => workMs.push(ms) })).toEqual([HONEST, [0.5], HONEST, HONEST]);
  expect(runs).toEqual([1, 7]);
  expect(workMs.map(Number.isFinite)).toEqual([true, true, true, true]);
});

test.for(['never ends', 'crashes the process'])(
  "a liar's row that %s in a shared run leaves the others their answers, and authors are kept apart afterwards",
  async (fault) => {
    const { scoreAll, failures } = await setUpShared(500);
    const runs = spyOnRuns((child, rows) => {
      if (fault !== 'never ends' && hasSlow(rows)) process.kill(child.pid, 'SIGKILL');
    });
    expect(await scoreAll([SLOW])).toEqual([HONEST, [Number.NaN], HONEST, HONEST]);
    expect(failures).toHaveLength(1);
    // The honest lists run whole, and not row by row.
    expect([runs.slice(0, 2), runs.slice(2).sort()]).toEqual([
      [1, 7],
      [1, 2, 2, 2],
    ]);
    runs.length = 0;
    await scoreAll([QUICK]);
    expect(Math.max(...runs)).toBeLessThan(4);
  },
);

test('an author whose row was late never gets the last child, so the others are answered while it hangs again', async () => {
  const { pool, score } = await setUp(1000);
  await score([SLOW], { owner: 9 });
  const { late } = pool.stats();
  const childrenAtHangs = [];
  spyOnRuns((_, rows) => hasSlow(rows) && childrenAtHangs.push(pool.stats().children));
  // These rows hang until the pool is closed. With a short limit, the other answer would have to win a race against it.
  for (const _ of [0, 1, 2]) void score([SLOW], { owner: 9, limitMs: 120_000 });
  await expect.poll(() => childrenAtHangs, { timeout: 30_000 }).toEqual([2]);
  expect([await score([QUICK], { owner: 1 }), pool.stats().late, childrenAtHangs]).toEqual([[0.5], late, [2]]);
});
