/** The values of windows, for people. */
import { table } from './table.ts';

/** `Window` of the API's schema in its JSON form. */
export interface JsonWindow {
  readonly name: string;
  readonly value?: number;
  readonly unknown?: string;
}

const CAUSES = new Map([
  ['NO_TIME', 'unknown: the record has no usable time'],
  ['LATE', 'unknown: the record came too late'],
  ['UNUSABLE', 'unknown: one of its fields cannot be used'],
]);

export function windowLines(windows: readonly JsonWindow[], heading = 'value'): string[] {
  const textOf = ({ value, unknown }: JsonWindow): string => {
    if (unknown !== undefined) return CAUSES.get(unknown) ?? 'unknown';
    return value === undefined ? 'missing' : String(Number(value.toPrecision(10)));
  };
  const rows = windows.map((window) => [window.name, textOf(window)]);
  return rows.length === 0 ? [] : table(['window', heading], rows);
}
