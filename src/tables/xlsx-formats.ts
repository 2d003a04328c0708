/** The number formats of a workbook that turn a stored number into a text: leading zeros, times of day and durations. */
import { timeText } from './grid.ts';

/** Gives the text of a stored number; undefined if the number stays as it is. */
type Format = (stored: string) => string | undefined;

const DAY_MS = 24 * 60 * 60 * 1000;
/** The formats of times that a workbook does not spell out, by their ids. */
const BUILT_IN = { 18: 'h:mm', 19: 'h:mm:ss', 20: 'h:mm', 21: 'h:mm:ss', 45: 'mm:ss', 46: '[h]:mm:ss', 47: 'mm:ss.0' };
/** A larger number in the format of a time is a date whose day is not shown. */
const MAX_TIME_DAYS = 366;
/** A styled cell with a number: the prefix of its tags, its attributes and its number. */
const NUMBER_CELL =
  /<((?:\w+:)?)c(\s[^<>]*)>(?:<\1f\b[^<>]*(?:\/>|>[^<]*<\/\1f>))?<\1v>(-?[\d.]+(?:[eE][-+]?\d+)?)<\/\1v>/g;

function formatOf(code: string): Format | undefined {
  if (/^0{2,20}$/.test(code))
    return (stored) =>
      /^\d+$/.test(stored) && stored.length < code.length ? stored.padStart(code.length, '0') : undefined;
  const bare = code.replace(/&quot;.*?&quot;|\\./g, '');
  const isDuration = /\[(?:h+|m+|s+)\]/i.test(bare);
  const letters = bare.replace(/\[[^[\]]*\]|AM\/PM|A\/P/gi, '').replace(/[^a-z]/gi, '');
  if (!isDuration && !(/^[hms]+$/i.test(letters) && /[hs]/i.test(letters))) return undefined;
  return (stored) => {
    const ms = Math.round(Number(stored) * DAY_MS);
    const isTime = Number.isSafeInteger(ms) && (isDuration || ms < MAX_TIME_DAYS * DAY_MS);
    return isTime ? timeText(BigInt(ms) * 1_000_000n) : undefined;
  };
}

/** The format of each style of cells. `xml`: the workbook's styles. */
export function cellFormats(xml: string): (Format | undefined)[] {
  const idOf = (tag: string): string | undefined => /\snumFmtId="(\d+)"/.exec(tag)?.[1];
  const codes = new Map<string | undefined, string>(Object.entries(BUILT_IN));
  for (const [tag] of xml.matchAll(/<(?:\w+:)?numFmt\s[^<>]*/g))
    codes.set(idOf(tag), /\sformatCode="([^"]{1,255})"/.exec(tag)?.[1] ?? '');
  const formats = new Map(Array.from(codes, ([id, code]) => [id, formatOf(code)]));
  const [, styles = ''] = xml.split(/<\/?(?:\w+:)?cellXfs\b/, 2);
  return Array.from(styles.matchAll(/<(?:\w+:)?xf\s[^<>]*/g), ([tag]) => formats.get(idOf(tag)));
}

/** Turns the numbers in such formats into texts, such as the postcode 01067, as saving the sheet as CSV does. */
export function withShownTexts(xml: string, formats: readonly (Format | undefined)[]): string {
  if (formats.every((format) => format === undefined)) return xml;
  return xml.replace(NUMBER_CELL, (cell, prefix: string, attributes: string, stored: string) => {
    const text = formats[Number(/\ss="(\d+)"/.exec(attributes)?.[1])]?.(stored);
    const others = attributes.replace(' t="n"', '');
    return text === undefined || /\st=/.test(others)
      ? cell
      : `<${prefix}c${others} t="str"><${prefix}v>${text}</${prefix}v>`;
  });
}
