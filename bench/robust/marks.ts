/** Targets for a shared model as a network runs it, and the measured values. */
import type { Kernels } from '../../src/kernels/kernels.ts';
import { type BuiltSetting, learnAsBuilt } from './as-built.ts';
import { type DataSet, withReadyBins } from './data.ts';
import { ownModels } from './own-models.ts';
import { MAX_JUDGED, measure, type Quality, qualityOf } from './quality.ts';
import { meanOfAll, show } from './results.ts';

export interface Mark extends Quality {
  readonly name: string;
  /** For people. */
  readonly wanted: string;
  readonly isMet: boolean;
}

export const MARK_HEADINGS = ['shared model as a network runs it', 'AUC', 'Brier', 'recall', 'wanted', ''];

/** One member has one batch in a round, so it needs more rounds than four. */
const MORE_ROUNDS = 2;
/** The fewest that let the agreed examples referee. */
const AGREED = 256;

/** `python`: one that has the package `lightgbm`, for the models that members could train alone. */
export function measureMarks(kernels: Kernels, sets: readonly DataSet[], rounds: number, python?: string): Mark[] {
  const run = (name: string, setting: Omit<BuiltSetting, 'seed'>, all = sets): Quality => {
    process.stderr.write(`marks ${name}\n`);
    return meanOfAll(
      all.map((data, seed) => {
        const network = kernels.createNetwork({ inputs: data.train.width, hidden: [], maxRows: MAX_JUDGED });
        return qualityOf(network, learnAsBuilt(kernels, data, { ...setting, seed }), data.test);
      }),
    );
  };
  const four = { split: 'alike', members: 4, rounds, agreed: AGREED, lie: 'none' } as const;
  const marks: Mark[] = [];
  const add = (name: string, wanted: string, quality: Quality, isMet: (quality: Quality) => boolean): void => {
    marks.push({ name, wanted, ...quality, isMet: isMet(quality) });
  };
  const ready = sets.map(withReadyBins).filter((data) => data !== null);
  // The marks are for the accounts. Other data has its own limits.
  const wanted = ready.length > 0 ? 'AUC ≥ .965' : '';
  const all = run('all rows', { ...four, members: 1, rounds: MORE_ROUNDS * rounds, agreed: 0 });
  add(
    'one member with all rows',
    wanted && 'AUC ≥ .97, Brier ≤ .045',
    all,
    ({ auc, brier }) => auc >= 0.97 && brier <= 0.045,
  );
  const first = run('without agreed examples', { ...four, agreed: 0 });
  add('4 honest members, no agreed examples', wanted, first, ({ auc }) => auc >= 0.965);
  if (ready.length > 0) {
    const name = '– with the ready bins of data/account-model.json';
    add(name, wanted, run(name, { ...four, agreed: 0 }, ready), ({ auc }) => auc >= 0.965);
  }
  for (const [split, members] of [
    ['alike', 4],
    ['alike', 10],
    ['skewed', 4],
    ['skewed', 10],
  ] as const) {
    const setting = { ...four, split, members };
    const name = `${members} members, ${split}, ${AGREED} agreed examples`;
    const honest = run(name, setting);
    const isMarked = split === 'alike' && members === 4;
    add(`${name}: honest`, isMarked ? wanted : '', honest, ({ auc }) => !isMarked || auc >= 0.965);
    const near = ({ auc }: Quality): boolean => auc >= honest.auc - 0.02;
    const bound = `AUC ≥ ${show(honest.auc - 0.02)}`;
    add('– the liars turn all their labels around', bound, run(name, { ...setting, lie: 'labels' }), near);
    add('– and send −10 times their gradients', bound, run(name, { ...setting, lie: 'gradients' }), near);
    if (python === undefined) continue;
    const own = sets.flatMap((data, seed) => {
      const labels = [...data.test.targets];
      return ownModels(python, data, setting, seed).map((scores) => measure(scores, labels));
    });
    add('– each member alone, with LightGBM', '', meanOfAll(own), () => true);
  }
  return marks;
}

export function markCells({ name, auc, brier, recall, wanted, isMet }: Mark): string[] {
  return [name, show(auc), show(brier), show(recall), wanted, wanted === '' ? '' : isMet ? 'met' : 'MISSED'];
}
