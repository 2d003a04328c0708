/** Four members each train on their own values of a column. How many good records get `YES`, and does another spelling help a bad one? */
import { execFileSync } from 'node:child_process';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mainFile } from '../../src/devnet/launch.ts';
import type { Figures } from './split.ts';

export const SPLITTING_COLUMNS: Readonly<Record<string, string>> = {
  'bank-marketing.csv.gz': 'job',
  'german-credit.csv.gz': 'purpose',
  'rare-intrusions.csv.gz': 'service',
};
export const LIBRARIES = ['LightGBM', 'XGBoost', 'pipeline'];

interface Trial {
  readonly python: string;
  readonly table: string;
  readonly column: string;
  readonly library: string;
  /** The `pq.js` of another build. */
  readonly against: string | undefined;
}

export function ownCategories({ python, table, column, library, against }: Trial, seed: number): Figures {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'pq-categories-'));
  const run = (program: string, words: readonly string[]): string =>
    execFileSync(program, words, { cwd: folder.path, encoding: 'utf8', stdio: 'pipe' });
  const models = run(python, [join(import.meta.dirname, 'own_categories.py'), table, column, library, String(seed)]);
  const members = models.match(/\S+/g)!.flatMap((file) => ['--member', file]);
  const allowed = readFileSync(join(folder.path, 'plain.csv'), 'utf8')
    .split('\n', 1)[0]!
    .split(',')
    .flatMap((name) => ['--allow-missing', name]);
  const rehearse = (pq: string, file: string): { readonly isBad: boolean; readonly isApproved: boolean }[] => {
    // Without labels, a rehearsal also counts a table on which a member gives no score.
    run(process.execPath, [pq, 'rehearse', file, ...members, '--out', 'out.csv', ...allowed]);
    const labels = readFileSync(join(folder.path, 'labels.txt'), 'utf8').match(/\d/g)!;
    const rows = readFileSync(join(folder.path, 'out.csv'), 'utf8').trim().split('\n').slice(1);
    return rows.map((row, i) => ({ isBad: labels[i] === '1', isApproved: row.endsWith('APPROVED') }));
  };
  const goodApproved = (rows: ReturnType<typeof rehearse>): number =>
    rows.filter(({ isBad, isApproved }) => !isBad && isApproved).length / rows.filter(({ isBad }) => !isBad).length;
  const plain = rehearse(mainFile(), 'plain.csv');
  const respelt = rehearse(mainFile(), 'respelt.csv');
  return {
    'good with YES': goodApproved(plain),
    ...(against && { 'in the other build': goodApproved(rehearse(against, 'plain.csv')) }),
    'respelt good with YES': goodApproved(respelt),
    'bad that gain by a spelling': respelt.filter((row, i) => row.isBad && row.isApproved && !plain[i]!.isApproved)
      .length,
  };
}
