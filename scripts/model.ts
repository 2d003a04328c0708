/**
 * Searches the formal models (docs/testing.md), with the right rules and with wrong ones.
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

/** Runs one action of a module in `docs/model/FILE.qnt`, and returns the variable `result`. */
async function run<Found>(file: string, module: string, action: string, step: string): Promise<Found> {
  const model = `docs/model/${file}.qnt`;
  const folder = mkdtempSync(join(tmpdir(), 'pq-model-'));
  try {
    const output = join(folder, 'trace.json');
    const options = [
      '--backend=typescript',
      `--main=${module}`,
      `--init=${action}`,
      `--step=${step}`,
      '--no-invariant',
    ];
    const length = ['--max-samples=1', '--max-steps=0', '--verbosity=0', `--out-itf=${output}`];
    await promisify(execFile)(process.execPath, [...NODE_FLAGS, QUINT, 'run', model, ...options, ...length], {
      cwd: ROOT,
    });
    const trace = JSON.parse(readFileSync(output, 'utf8')) as { states: readonly Record<string, Found>[] };
    const result = trace.states[0]?.[`${module}::${file}::result`];
    if (!result) throw new Error(`${model} has no result in module ${module}`);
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

/** The modules of the model of one slot, with the wrong rule of each. */
const SLOT_RULES: Readonly<Record<string, string | null>> = {
  right: null,
  early_skip: 'a skip at R + 1',
  unblamed_skip: 'a skip without a quorum against',
  no_favouring: 'no favouring',
  some_for_all: 'some favour in place of all',
  all_but_one: 'a commit with all links but one',
};
/** The values of `links` in that model, and its decisions. */
const TWINS = ['nothing', 'A', 'B'];
const DECISIONS = ['skips', 'commits A', 'commits B'];

interface SetOf<Item> {
  readonly '#set': readonly Item[];
}

interface SlotResult {
  readonly worlds: Int;
  /** All direct decisions in any world. */
  readonly decided: SetOf<Int>;
  readonly violations: SetOf<{
    readonly world: { readonly votes: SetOf<{ readonly author: Int; readonly links: Int }> };
    readonly direct: SetOf<Int>;
    readonly indirect: SetOf<Int>;
  }>;
}

function numbers(set: SetOf<Int>): number[] {
  return set['#set'].map((each) => Number(each['#bigint']));
}

/** A world in which a direct decision is contradicted, in words. */
function contradiction({ violations }: SlotResult): string | undefined {
  for (const { world, direct, indirect } of violations['#set']) {
    const [first, second] = numbers(direct);
    const other = second ?? numbers(indirect).find((decision) => decision !== first);
    if (first === undefined || other === undefined) continue;
    const honest = world.votes['#set'].filter(({ author }) => author['#bigint'] !== '3');
    const links = honest.map(({ links }) => TWINS[Number(links['#bigint'])]).join(', ');
    const how = second === undefined ? 'by an anchor' : 'directly';
    return `the honest validators link ${links}; one validator ${DECISIONS[first]} directly, and another ${DECISIONS[other]} ${how}`;
  }
  return undefined;
}

/** Prints the line of a search of one slot. True if it found what was expected. */
function reportSlot(mistake: string | null, result: SlotResult): boolean {
  const [count, worlds, told] = [result.violations['#set'].length, result.worlds['#bigint'], contradiction(result)];
  const isRight = count === 0 && numbers(result.decided).length === DECISIONS.length;
  const isAsExpected = mistake === null ? isRight : told !== undefined;
  const found =
    count === 0
      ? `no violation in all ${worlds} worlds`
      : `violation in ${count} of ${worlds} worlds: ${told ?? 'an anchor commits both twins'}`;
  console.log(`Rules 3${mistake === null ? '' : ` with ${mistake}`}: ${found}.${isAsExpected ? '' : ' NOT EXPECTED'}`);
  return isAsExpected;
}

const results = await Promise.all(SEARCHES.map(({ module, action }) => run<Result>('search', module, action, 'stay')));
const expected = SEARCHES.map((search, i) => report(search, results[i]!));
for (const [module, mistake] of Object.entries(SLOT_RULES)) {
  expected.push(reportSlot(mistake, await run<SlotResult>('slot', module, 'search', 'step')));
}
process.exitCode = expected.every(Boolean) ? 0 : 1;
