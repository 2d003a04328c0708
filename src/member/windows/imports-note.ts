/** A copy of the imported periods, outside the windows' folder. Windows that are built again are then unknown until they have these rows. */
import { existsSync, readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { PqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { Inventory } from '../../disk/inventory.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { contentOf, jsonFileOf } from '../../store/json-file.ts';
import { hasOnlyTimes, type ImportedPeriods, joinPeriods } from './imported-periods.ts';

export class ImportsNote {
  readonly #path: string;
  readonly #inventory: Inventory;
  #written = '[]';

  constructor(home: string) {
    this.#path = homePaths(home).windowImports;
    this.#inventory = new Inventory(home);
  }

  /** The noted periods that a database lacks, because it is new or an older copy. `own` is undefined for a new one. Throws `WINDOWS_DAMAGED`. */
  missingIn(own: readonly ImportedPeriods[] | undefined): ImportedPeriods[] {
    const noted = existsSync(this.#path) ? contentOf<ImportedPeriods[]>(readFileSync(this.#path)) : [];
    if (noted !== undefined) return noted.filter((periods) => !own?.some((each) => covers(each, periods)));
    if (own !== undefined) return [];
    const message = `${this.#path} is damaged. Stop the validator, and run pq keys hand-over --accept-loss windows. Then start it, and run each pq windows import again at once: until then, the windows count too little.`;
    throw new PqError('WINDOWS_DAMAGED', message, { path: this.#path });
  }

  /** Throws the errors of the disk. */
  keep(periods: readonly ImportedPeriods[]): void {
    const text = JSON.stringify(periods);
    if (text === this.#written) return;
    replaceFile(this.#path, jsonFileOf(periods), { mode: 0o600 });
    this.#inventory.add(this.#path);
    this.#written = text;
  }
}

function covers(own: ImportedPeriods, { tally, unfinished: _, ...noted }: ImportedPeriods): boolean {
  if (own.kind !== noted.kind) return false;
  const joined = joinPeriods(noted, own);
  // The operator has gone back to release 0.2.0, and has repeated the imports there.
  if (hasOnlyTimes(own))
    return isDeepStrictEqual(joined.keyed, own.keyed) && isDeepStrictEqual(joined.keyless, own.keyless);
  return (own.tally?.changes ?? 0) >= (tally?.changes ?? 0) && isDeepStrictEqual(joined, own);
}
