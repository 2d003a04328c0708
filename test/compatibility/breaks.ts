/** The names and defaults of the last release that are broken on purpose. The changelog's newest section must have the step of each. */

interface Break {
  /** Words of the changelog's row for this break. */
  readonly step: string;
  /** Matches the lines of the release's `interface.txt` that are gone. */
  readonly lines?: RegExp;
  /** The paths in the release's `defaults.json` that have another value now, such as `pq node/0/homes`. */
  readonly defaults?: readonly string[];
}

export const BREAKS: readonly Break[] = [{ step: '`pq verify --strict`', lines: /^flag pq verify --strict\b/ }];

export const isBroken = (line: string): boolean => BREAKS.some(({ lines }) => lines?.test(line));
