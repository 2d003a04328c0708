/**
 * Shows what the default vote costs honest records: `npm run build && npm run bench -- approvals [--other FOLDER] [--filter TEXT]`.
 * It prints the share of good records that the examples approve, and the CPU time of a vote with one model. `--other` names a second built
 * clone, such as that of the last release.
 */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { parse } from 'csv-parse/sync';
import type { Summary } from '../src/cli/summary.ts';
import { table } from '../src/cli/ui/table.ts';
import type * as Library from '../src/index.ts';

const { values: options } = parseArgs({
  options: { other: { type: 'string' }, filter: { type: 'string', default: '' } },
});
const ROOT = resolve(import.meta.dirname, '..');
const TUTORIAL = join(ROOT, 'examples/tutorial');
const TURNS = 15;
const VOTES_PER_TURN = 100;
const BLOCK = 128;
const builds = [ROOT, ...(options.other === undefined ? [] : [resolve(options.other)])];
const scratch = mkdtempSync(join(tmpdir(), 'pq-approvals-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));

const rowsOf = (file: string): Record<string, string>[] => parse(readFileSync(file), { columns: true, bom: true });
const run = (cwd: string, command: string, ...args: string[]): string =>
  execFileSync(command, args, { cwd, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] });
const shareText = (part: number, all: number): string => `${part} of ${all}, ${((100 * part) / all).toFixed(1)} %`;

/** Rows without a label count as good. */
function rehearsed(build: string, folder: string, file: string, flags: string): string {
  const out = join(scratch, 'out.csv');
  rmSync(out, { force: true });
  run(folder, join(build, 'pq'), 'rehearse', file, ...flags.split(' '), '--out', out);
  const given = rowsOf(join(folder, file));
  const good = rowsOf(out).filter((_, row) => given[row]!.label !== 'fraud');
  return shareText(good.filter(({ decision }) => decision === 'APPROVED').length, good.length);
}

const APPROVALS: Readonly<Record<string, (build: string) => string>> = {
  'tutorial, four members': (build) =>
    rehearsed(
      build,
      TUTORIAL,
      'labelled.csv',
      '--member alice.txt --member bob.txt --member carol.txt --member dave.txt',
    ),
  'tutorial, three models in one member': (build) =>
    rehearsed(build, TUTORIAL, 'labelled.csv', '--member alice.txt,bob.txt,carol.txt'),
  'examples/start, all payments': (build) =>
    rehearsed(build, join(ROOT, 'examples/start'), 'payments.csv', '--member model.txt --rules policy.yaml'),
  'examples/cards': (build) => {
    const [, part, all] = /(\d+) of (\d+)/.exec(run(build, process.execPath, 'examples/cards/banks.ts'))!;
    return shareText(Number(part), Number(all));
  },
  demo: (build) => {
    const out = join(scratch, 'demo.json');
    run(scratch, join(build, 'pq'), 'demo', '--json', out);
    const { labels, decisions }: Summary = JSON.parse(readFileSync(out, 'utf8'));
    const { records, accuracy, precision, recall } = labels.network;
    const caught = precision! * decisions.REJECTED;
    return shareText(Math.round(accuracy! * records - caught), Math.round(records - caught / recall!));
  },
};

type Open = (library: typeof Library) => Promise<Library.Model> | Library.Model;

const MODELS: Readonly<Record<string, Open>> = {
  'a vote by a linear model': ({ SimpleModel }) =>
    SimpleModel.of({ kind: 'card', input: ['log1p(amount)', "equal(label, 'fraud')"], weights: [1, 1], bias: -9 }),
  'a vote by trees': ({ TreeModel }) => TreeModel.open(join(TUTORIAL, 'alice.txt')),
  'a vote by trees without a sample': ({ TreeModel }) => {
    copyFileSync(join(TUTORIAL, 'alice.txt'), join(scratch, 'bare.txt'));
    return TreeModel.open(join(scratch, 'bare.txt'));
  },
};

/** The builds take turns. Returns the median CPU time of a record for each. */
async function timesOf(open: Open): Promise<string[]> {
  const items = rowsOf(join(TUTORIAL, 'labelled.csv'))
    .slice(0, BLOCK)
    .map((row) => Object.entries(row).map(([name, cell]) => [name, name === 'label' ? cell : Number(cell)]))
    .map((entries) => ({ kind: 'card', data: Object.fromEntries(entries), text: '' }));
  const sides = [];
  for (const build of builds) {
    const library: typeof Library = await import(pathToFileURL(join(build, 'build/index.js')).href);
    const agent = new library.Agent();
    agent.configure({ timeoutPhase: 60_000 });
    agent.addModel(await open(library));
    sides.push({ agent, us: [] as number[] });
  }
  for (let turn = 0; turn < TURNS; turn++)
    for (const { agent, us } of turn % 2 === 0 ? sides : sides.toReversed()) {
      const before = process.cpuUsage();
      for (let vote = 0; vote < VOTES_PER_TURN; vote++) await agent.opine(items);
      const { user, system } = process.cpuUsage(before);
      us.push((user + system) / (VOTES_PER_TURN * BLOCK));
    }
  await Promise.all(sides.map(({ agent }) => agent.close()));
  return sides.map(({ us }) => `${us.sort((a, b) => a - b)[TURNS >> 1]!.toFixed(2)} µs`);
}

const rows: string[][] = [];
for (const [name, measure] of Object.entries(APPROVALS))
  if (name.includes(options.filter)) rows.push([name, ...builds.map(measure)]);
for (const [name, open] of Object.entries(MODELS))
  if (name.includes(options.filter)) rows.push([name, ...(await timesOf(open))]);
console.log(table(['', 'this build', ...builds.slice(1)], rows).join('\n'));
