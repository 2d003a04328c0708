/**
 * Finality while slow models review other records: `node bench/reviews.ts [--quick]`. Four validators run in this process. All runs get
 * the same records, of which every tenth ends undecided. In half of the runs, an endpoint that sleeps five seconds reviews these.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { table } from '../src/cli/ui/table.ts';
import { startTestNetwork, type TestJudge } from '../src/testing.ts';

const { values: options } = parseArgs({ options: { quick: { type: 'boolean', default: false } } });

const SLEEP_MS = 5000;
const PERIOD_MS = 100;
const FAST_PERIOD_MS = 15;
const UNDECIDED_EVERY = 10;
const WARM_UP = options.quick ? 10 : 50;
const RECORDS = options.quick ? 80 : 100;
/** True for a run with reviews. Later runs of a process are faster, and the machine's speed drifts. In this order, both kinds share that. */
const ORDER = options.quick ? [true, false] : [true, false, false, true, false, true, true, false];

interface Run {
  readonly timesMs: readonly number[];
  readonly rulings: number;
}

const server = createServer((request, response) => {
  request.resume();
  const answer = JSON.stringify({ choices: [{ message: { content: 'No' } }] });
  setTimeout(() => response.writeHead(200, { 'content-type': 'application/json' }).end(answer), SLEEP_MS).unref();
});
await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
const folder = mkdtempSync(join(tmpdir(), 'pq-reviews-'));
try {
  const file = join(folder, 'slow.json');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  writeFileSync(
    file,
    JSON.stringify({ type: 'llm', url, model: 'any', kind: 'loan', question: 'Fraud?', answer: 'text' }),
  );
  await measure(file, FAST_PERIOD_MS);
  const [reviewed, plain]: [Run[], Run[]] = [[], []];
  for (const hasReviews of ORDER) (hasReviews ? reviewed : plain).push(await measure(hasReviews ? file : undefined));
  const rows = Object.entries({ 'without reviews': plain, 'with reviews': reviewed }).map(([name, runs]) => [
    name,
    quantileOf(runs, 0.5).toFixed(1),
    quantileOf(runs, 0.9).toFixed(1),
    String(runs.reduce((sum, { rulings }) => sum + rulings, 0)),
  ]);
  console.log(table(['runs', 'median ms', '90 % ms', 'rulings'], rows).join('\n'));
  const ratio = quantileOf(reviewed, 0.5) / quantileOf(plain, 0.5);
  console.log(`The median with reviews is ${ratio.toFixed(2)} times that without.`);
} finally {
  server.closeAllConnections();
  server.close();
  rmSync(folder, { recursive: true });
}

function quantileOf(runs: readonly Run[], share: number): number {
  const times = runs.flatMap(({ timesMs }) => timesMs).sort((a, b) => a - b);
  return times[Math.floor(share * times.length)]!;
}

async function measure(model?: string, periodMs = PERIOD_MS): Promise<Run> {
  const judge: TestJudge = ({ data }) => (data.isDoubtful === true ? 'abstain' : 'approve');
  const network = await startTestNetwork({
    judge,
    log: () => undefined,
    ...(model && { review: { loan: { models: [model] } } }),
  });
  try {
    const proposed: Promise<{ id: string; ms: number; isDoubtful: boolean }>[] = [];
    for (let i = 0; i < WARM_UP + RECORDS; i++) {
      const [isDoubtful, startMs] = [i % UNDECIDED_EVERY === 0, performance.now()];
      const outcome = network.node(i % 4).propose({ kind: 'loan', data: { i, isDoubtful } });
      proposed.push(outcome.then(({ id }) => ({ id, ms: performance.now() - startMs, isDoubtful })));
      await delay(periodMs);
    }
    const all = await Promise.all(proposed);
    const timesMs = all.slice(WARM_UP).flatMap(({ ms, isDoubtful }) => (isDoubtful ? [] : ms));
    const undecided = await Promise.all(
      all.flatMap(({ id, isDoubtful }) => (isDoubtful ? network.get(id, { timeout: 5000 }) : [])),
    );
    const rulings = undecided.filter(({ review }) => review?.state === 'RULED').length;
    return { timesMs, rulings };
  } finally {
    await network.stop();
  }
}
