/**
 * Times every interface that reads or writes many records: `npm run bench -- interfaces --python PYTHON [--against FOLDER]`. It needs Linux.
 * PYTHON needs python/requirements-dev.txt, duckdb, pyarrow and openpyxl. FOLDER has another built package, whose output must be equal.
 *
 * Each job gets a generated table of 300 000 rows (`--rows N`), and one of a tenth of that. Slow forms get a share of the rows. The programs
 * take `--turns N` alternating turns, and a ratio is the median of the turns' ratios. All times include a program's start and its imports.
 * `--filter PATTERN` chooses jobs by name. `--port N` takes the ports from N on, in place of free ones.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { percentiles } from '../src/backtest/statistics.ts';
import { headline, report } from '../src/bench/report.ts';
import { table } from '../src/cli/ui/table.ts';
import { spreadOf } from './figures/spread.ts';
import { JOBS, type Job } from './interfaces/jobs.ts';
import { type Usage, Workplace } from './interfaces/workplace.ts';
import { THIS_BUILD } from './pace/setup.ts';

const { values } = parseArgs({
  options: {
    python: { type: 'string', default: 'python3' },
    against: { type: 'string' },
    rows: { type: 'string', default: '300000' },
    turns: { type: 'string', default: '3' },
    filter: { type: 'string', default: '' },
    port: { type: 'string' },
  },
});
const rows = Number(values.rows);
const named = JOBS.filter(({ name }) => new RegExp(values.filter).test(name));
if (named.length === 0) throw new Error(`The filter fits none of: ${JOBS.map(({ name }) => name).join('; ')}.`);
const local = named.filter(({ isLive }) => !isLive);
const live = JOBS.filter((job) => job.isLive && named.some((each) => each === job || each.needs === job.name));
const hasOther = values.against !== undefined;
const SIDES = [
  { side: 'small', build: THIS_BUILD, rows: rows / 10 },
  { side: 'own', build: THIS_BUILD, rows },
  ...(values.against === undefined ? [] : [{ side: 'other', build: resolve(values.against), rows }]),
];
/** The runs of each job and side, in the order of the turns. */
const runs = new Map<string, Usage[]>();
const runsOf = (job: Job, side: string): Usage[] => runs.get(`${job.name}: ${side}`) ?? [];

function note(job: Job, side: string, usage: Usage): void {
  runs.set(`${job.name}: ${side}`, [...runsOf(job, side), usage]);
  console.error(`${job.name}: ${side}: ${usage.seconds.toFixed(2)} s, ${usage.mb.toFixed(0)} MB`);
}

async function takeTurn(workplace: Workplace, sides: typeof SIDES): Promise<void> {
  for (const job of local) {
    for (const each of sides) note(job, each.side, workplace.run(job, job.command, each));
    if (job.rival) note(job, 'rival', workplace.run(job, job.rival.command, { build: THIS_BUILD, rows }));
  }
  for (const each of live.length > 0 ? sides : []) {
    await workplace.withValidator(each.build, values.port === undefined ? undefined : Number(values.port), (url) => {
      for (const job of live) note(job, each.side, workplace.run(job, job.command, { ...each, url }));
    });
  }
}

function cellsOf(job: Job): string[] {
  const own = runsOf(job, 'own');
  const medianOf = (side: string, figure: 'seconds' | 'mb', digits: number): string =>
    runsOf(job, side).length === 0 ? '' : percentiles(runsOf(job, side).map((run) => run[figure])).p50.toFixed(digits);
  const ratioTo = (side: string, digits: number): string => {
    const ratios = runsOf(job, side).map(({ seconds }, turn) => own[turn]!.seconds / seconds);
    return ratios.length === 0 ? '' : spreadOf(ratios, digits);
  };
  const differs = !job.isLive && runsOf(job, 'other').some(({ hash }) => hash !== own[0]!.hash);
  if (differs) process.exitCode = 1;
  return [
    job.name,
    String(Math.round(job.share * rows)),
    ...['own', 'small'].flatMap((side) => [medianOf(side, 'seconds', 2), medianOf(side, 'mb', 0)]),
    ratioTo('small', 1),
    ...(hasOther ? [`${ratioTo('other', 2)}${differs ? ', OTHER OUTPUT' : ''}`, medianOf('other', 'mb', 0)] : []),
    `${ratioTo('rival', 2)} ${job.rival?.name ?? ''}`.trim(),
    medianOf('rival', 'mb', 0),
  ];
}

const folder = mkdtempSync(join(tmpdir(), 'pq-interfaces-'));
try {
  const workplace = new Workplace(folder, values.python.includes('/') ? resolve(values.python) : values.python);
  for (const size of [rows / 10, rows]) workplace.generate([...local, ...live], size);
  for (let turn = 0; turn < Number(values.turns); turn++)
    await takeTurn(workplace, turn % 2 === 0 ? SIDES : SIDES.toReversed());
} finally {
  rmSync(folder, { recursive: true });
}
const header = [
  'job',
  'rows',
  'CPU s',
  'MB',
  'small: CPU s',
  'small: MB',
  '÷ small',
  ...(hasOther ? ['÷ other build', 'other: MB'] : []),
  '÷ rival',
  'rival: MB',
];
const legend = [
  'The small table has a tenth of the rows. The rival is pandas or DuckDB, whose output is not compared.',
  'Each ÷ divides the CPU time in the third column by that of the named run. Above 1, this build needs more.',
];
console.log([...table(header, [...local, ...live].map(cellsOf)), ...legend, headline(report([]))].join('\n'));
