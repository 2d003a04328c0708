/** The values of windows, for people. */
import { table } from './table.ts';

/** `Window` of the API's schema in its JSON form. */
export interface JsonWindow {
  readonly name: string;
  readonly value?: number;
  readonly unknown?: string;
}

export function windowLines(windows: readonly JsonWindow[]): string[] {
  const textOf = ({ value, unknown }: JsonWindow): string => {
    if (unknown !== undefined) return unknown === 'NO_TIME' ? 'unknown: the record has no usable time' : 'unknown';
    return value === undefined ? 'missing' : String(Number(value.toPrecision(10)));
  };
  const rows = windows.map((window) => [window.name, textOf(window)]);
  return rows.length === 0 ? [] : table(['window', 'value'], rows);
}
