/** A copy of the imported periods, outside the windows' folder. Windows that are built again are then unknown until they have these rows. */
import { existsSync, readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { replaceFile } from '../../../disk/replace-file.ts';
import { PqError } from '../../../errors.ts';
import { contentOf, jsonFileOf } from '../policies/json-files.ts';
import { type ImportedPeriods, joinPeriods } from './imported-periods.ts';

export class ImportsNote {
  readonly #path: string;
  #written = '[]';

  constructor(path: string) {
    this.#path = path;
  }

  /** The noted periods that a database lacks, because it is new or an older copy. `own` is undefined for a new one. Throws `WINDOWS_DAMAGED`. */
  missingIn(own: readonly ImportedPeriods[] | undefined): ImportedPeriods[] {
    const noted = existsSync(this.#path) ? contentOf<ImportedPeriods[]>(readFileSync(this.#path)) : [];
    if (noted !== undefined) return noted.filter((periods) => !own?.some((each) => covers(each, periods)));
    if (own !== undefined) return [];
    const message = `${this.#path} is damaged. Delete it, restart the validator, and run each pq windows import again at once: until then, the windows count too little.`;
    throw new PqError('WINDOWS_DAMAGED', message, { path: this.#path });
  }

  /** Throws the errors of the disk. */
  keep(periods: readonly ImportedPeriods[]): void {
    const text = JSON.stringify(periods);
    if (text !== this.#written) replaceFile(this.#path, jsonFileOf(periods), { mode: 0o600 });
    this.#written = text;
  }
}

function covers(own: ImportedPeriods, { tally, ...noted }: ImportedPeriods): boolean {
  return (
    own.kind === noted.kind &&
    (own.tally?.changes ?? 0) >= (tally?.changes ?? 0) &&
    isDeepStrictEqual(joinPeriods(noted, own), own)
  );
}
