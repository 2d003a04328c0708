/**
 * How well a model is learned while ⌊(n − 1) / 3⌋ of n members attack, by rule, attack and size of the committee:
 * `npm run bench:robust -- [--json F] [--markdown F] [--svg F] [--filter TEXT] [--quick] [--lightgbm PYTHON]`.
 * The kernels and the features of the project, members with rows of their own, and hostile ones that know all; no network between them.
 */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { table } from '../src/cli/ui/table.ts';
import { loadKernels } from '../src/kernels/load.ts';
import { ATTACKS, POISONS } from './robust/attacks.ts';
import { chart } from './robust/chart.ts';
import { loadData } from './robust/data.ts';
import { MARK_HEADINGS, type Mark, markCells, measureMarks } from './robust/marks.ts';
import { problemOf } from './robust/own-models.ts';
import { page } from './robust/page.ts';
import { HEADINGS, type Line, meanOfAll, REFEREE_ATTACK, type Result, worstCells } from './robust/results.ts';
import { RULES, type RuleName } from './robust/rules.ts';
import { type Committee, Simulation } from './robust/simulation.ts';

const { values: options } = parseArgs({
  options: {
    json: { type: 'string' },
    markdown: { type: 'string' },
    svg: { type: 'string' },
    /** Part of a name such as `skewed n=10 refereed`, or `marks`. */
    filter: { type: 'string', default: '' },
    /** A Python that has the package `lightgbm`: compares the shared model with such a model of each member. */
    lightgbm: { type: 'string' },
    quick: { type: 'boolean', default: false },
  },
});

const problem = options.lightgbm === undefined ? undefined : problemOf(options.lightgbm);
if (problem !== undefined) {
  console.error(problem);
  process.exit(1);
}
const ROUNDS = options.quick ? 200 : 600;
const SIZES = options.quick ? [4] : [4, 10, 31];
/** Each seed has other members, other draws, and other rows held out. */
const sets = (options.quick ? [0] : [0, 1, 2]).map((seed) => loadData(seed));
const kernels = loadKernels();
const simulations = sets.map((data, seed) => new Simulation(kernels, data, { rounds: ROUNDS, seed }));
const about = `${sets[0]!.title}; ${ROUNDS} rounds, means of ${sets.length} splits`;
console.log(`${about}\n`);

const committees = (['common', 'alike', 'skewed'] as const).flatMap((split) =>
  SIZES.map((members) => ({ split, members })),
);
const lines = committees.flatMap(measure);
if (lines.length > 0) console.log(`${table(HEADINGS, lines.map(worstCells)).join('\n')}\n`);
const marks: Mark[] = 'marks'.includes(options.filter) ? measureMarks(kernels, sets, ROUNDS, options.lightgbm) : [];
if (marks.length > 0) console.log(table(MARK_HEADINGS, marks.map(markCells)).join('\n'));
if (lines.length + marks.length === 0) {
  console.error(`No row has "${options.filter}" in its name. Try --filter "skewed n=4 refereed".`);
  process.exitCode = 1;
}
if (options.json !== undefined) writeFileSync(options.json, `${JSON.stringify({ about, lines, marks }, null, 2)}\n`);
if (options.markdown !== undefined) writeFileSync(options.markdown, page(about, lines, marks));
if (options.svg !== undefined) writeFileSync(options.svg, chart(lines));

function measure(committee: Committee): Line[] {
  const name = `${committee.split} n=${committee.members}`;
  const rules = (Object.keys(RULES) as RuleName[]).filter((rule) => `${name} ${rule}`.includes(options.filter));
  if (rules.length === 0) return [];
  const results = rules.flatMap((rule) => {
    process.stderr.write(`${name} ${rule}\n`);
    return attacksOn(rule).map((attack): Result => {
      const outcomes = simulations.map((simulation) => simulation.together(committee, { rule, attack }));
      const gain = outcomes.reduce((sum, outcome) => sum + outcome.gain, 0) / outcomes.length;
      const leastGain = Math.min(...outcomes.map((outcome) => outcome.leastGain));
      return { rule, attack, ...meanOfAll(outcomes), gain, leastGain };
    });
  });
  const alone = meanOfAll(simulations.flatMap((simulation) => simulation.alone(committee)));
  return [{ ...committee, alone, results }];
}

function attacksOn(rule: RuleName): (string | null)[] {
  const all = [null, ...Object.keys(ATTACKS), ...Object.keys(POISONS)];
  return all.filter((attack) => attack !== REFEREE_ATTACK || rule === 'refereed');
}
