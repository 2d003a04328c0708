/**
 * Searches the model of what validators may forget (docs/testing.md), with all rules and without one of them.
 *
 *   npm run model
 *
 * Prints one line per search. Exits with 1 if a search finds something other than expected.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const QUINT = fileURLToPath(import.meta.resolve('@informalsystems/quint/dist/src/cli.js'));
const MODEL = 'docs/model/search.qnt';
/** The search makes much short-lived garbage. */
const NODE_FLAGS = ['--min-semi-space-size=32', '--max-semi-space-size=64'];

interface Search {
  readonly title: string;
  /** Module and action of the model. */
  readonly module: string;
  readonly action: string;
  /** The expected violation; undefined if there must be none. */
  readonly harm?: string;
}

const SEARCHES: readonly Search[] = [
  { title: 'All rules', module: 'search_all_rules', action: 'searchAll' },
  {
    title: 'Without A1 (skip only below what you can prove)',
    module: 'search_without_a1',
    action: 'searchWaiting',
    harm: 'the others wait for this parent for ever',
  },
  {
    title: 'Without A4 (order at most so many commits without a certificate)',
    module: 'search_without_a4',
    action: 'searchLeftBehind',
    harm: 'no certificate leads the third validator to the end of the epoch',
  },
];

/** An integer in the Informal Trace Format. */
interface Int {
  readonly '#bigint': string;
}

type Event =
  | { readonly tag: 'Round'; readonly value: unknown }
  | { readonly tag: 'Order' | 'Accept'; readonly value: Int }
  | { readonly tag: 'Certify'; readonly value: { readonly node: Int; readonly commit: Int } };

interface Result {
  readonly states: Int;
  readonly isComplete: boolean;
  /** A shortest way to a violation; empty if there is none. */
  readonly violation: readonly Event[];
}

async function run({ module, action }: Search): Promise<Result> {
  const folder = mkdtempSync(join(tmpdir(), 'pq-model-'));
  try {
    const output = join(folder, 'trace.json');
    const options = ['--backend=typescript', `--main=${module}`, `--init=${action}`, '--step=stay', '--no-invariant'];
    const length = ['--max-samples=1', '--max-steps=0', '--verbosity=0', `--out-itf=${output}`];
    await promisify(execFile)(process.execPath, [...NODE_FLAGS, QUINT, 'run', MODEL, ...options, ...length], {
      cwd: ROOT,
    });
    const trace = JSON.parse(readFileSync(output, 'utf8')) as { states: readonly Record<string, Result>[] };
    const result = trace.states[0]?.[`${module}::search::result`];
    if (!result) throw new Error(`${MODEL} has no result in module ${module}`);
    return result;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The steps in words. Equal steps in a row are told as one. */
function describe(events: readonly Event[]): string {
  const told: string[] = [];
  const ordered = new Map<string, number>();
  let rounds = 0;
  for (const [i, event] of events.entries()) {
    const isLastInRow = JSON.stringify(events[i + 1]) !== JSON.stringify(event);
    if (event.tag === 'Round') {
      rounds += 1;
      if (isLastInRow) told.push(`rounds up to ${rounds} are complete`);
    } else if (event.tag === 'Order') {
      const node = event.value['#bigint'];
      const commit = (ordered.get(node) ?? 0) + 1;
      ordered.set(node, commit);
      const reason = commit > rounds ? ', the last one with a block that the liar sent to it alone' : '';
      if (isLastInRow) told.push(`validator ${node} has ordered commits up to ${commit}${reason}`);
    } else if (event.tag === 'Certify') {
      const node = event.value.node['#bigint'];
      const commit = event.value.commit['#bigint'];
      ordered.set(node, Math.max(ordered.get(node) ?? 0, Number(commit)));
      told.push(`validator ${node} gets a certificate for commit ${commit}`);
    } else told.push(`validator ${event.value['#bigint']} accepts a block with a made-up parent`);
  }
  return told.join('; ');
}

/** Prints the line of a search. True if it found what was expected. */
function report({ title, harm }: Search, { states, isComplete, violation }: Result): boolean {
  const isAsExpected = harm === undefined ? isComplete && violation.length === 0 : violation.length > 0;
  const count = states['#bigint'];
  const found =
    violation.length === 0
      ? `no violation in ${isComplete ? 'all' : 'the first'} ${count} states`
      : `violation after ${violation.length} steps: ${describe(violation)}; ${harm ?? 'another validator cannot follow'}`;
  console.log(`${title}: ${found}.${isAsExpected ? '' : ' NOT EXPECTED'}`);
  return isAsExpected;
}

const results = await Promise.all(SEARCHES.map(run));
const expected = SEARCHES.map((search, i) => report(search, results[i]!));
process.exitCode = expected.every(Boolean) ? 0 : 1;
