/**
 * Finds the places where a remark may begin in an entry of a list. No standard says so: `ACME (UK)` looks like `Jane Doe (deceased)`.
 * So the entry stays whole, and the text before each such place is only a doubtful match. A list with the setting `remark` needs
 * no such guess, so these patterns do not change any more.
 */
import type { ListType } from './entry-list.ts';

/** These count also in quotes and in a table's cell. `Store # 5` and `ACME (UK)` have none. */
const CLEAR_REMARK = /\s(?:#(?!\s*\d+$)|\/\/|(?:[([]|- )\p{Ll})|(?<=\d)(?:\s+#|\s*\()/gu;

const AFTER_NAME = [
  /\s[^\p{L}\p{N}&+'‘’(\s]|[[#:;–—、]|,(?=\p{Lo})|\/\/|-\s/u,
  // Brackets, unless the name goes on after them.
  /\((?![^)]*\) \p{Lu})/u,
  // A comma, unless a given name follows.
  /,(?! (?:\p{L}{3}|\p{L}[\p{Ll}\p{Lo}]))(?<=\s.*)/u,
  // A date, or last words in small letters.
  /\s(?=\d+\W\w+\W\d|\p{Ll}(?<=\p{Lu}.*)\P{Lu}*$)/u,
];
const IN_PLAIN_LINE: Partial<Record<ListType, RegExp>> = {
  // Before the path, such a sign belongs to the user name, with which a link may imitate another host.
  urls: /[,;|(](?<!^\w+:\/*[^/]*)/g,
  ids: /(?!#\d+$)[^\p{L}\p{M}\p{N}_.@+/:-]+|\/\/|--|:(?=\p{L})/gu,
  names: new RegExp(AFTER_NAME.map(({ source }) => source).join('|'), 'gu'),
};
/** Card numbers and IBANs are printed in such groups. */
const GROUPED_NUMBER = /^(?:[A-Z\d+]{1,4} ){2,}[A-Z\d]{0,3}\d$/;
/** An IBAN has up to nine groups before its remark. */
const MAX_BEGINNINGS = 12;

/** `isPlain`: the entry is a line without quotes, so nothing shows where it ends. */
export function beforeRemarks(id: string, holds: ListType | undefined, isPlain: boolean): string[] {
  const start = (isPlain && holds && IN_PLAIN_LINE[holds]) || CLEAR_REMARK;
  if (id.search(start) < 0 || GROUPED_NUMBER.test(id)) return [];
  const beginnings = id.matchAll(start).map(({ index }) => id.slice(0, index).replace(/^"|[\s":,-]{1,9}$/g, ''));
  return beginnings.filter(Boolean).take(MAX_BEGINNINGS).toArray();
}

/** Codes of countries or currencies between which a comma is missing. */
const CODES = /^[A-Z]{2}(?: [A-Z]{2})+$|^[A-Z]{3}(?: [A-Z]{3})+$/;

/** The ids of a line such as `IR SY`, `A-941 A-942` or `A-941|A-942`, whose words all have one form. None for any other line. */
export function idsInRow(line: string): string[] {
  const words = line.split(/[ |]+(?:\/ )?/);
  if (words.length < 2 || GROUPED_NUMBER.test(line)) return [];
  const forms = new Set(words.map((word) => word.replace(/\p{L}+/gu, 'a').replace(/\d+/g, '0')));
  return forms.size === 1 && (/\d/.test(line) || CODES.test(line)) ? words : [];
}

/** The entry of a line such as `1. A-938` or `- A-938`. Undefined for a line without such a mark. */
export const afterBullet = (line: string): string | undefined => /^(?:\(?\d{1,7}[.)]|[-*•–]) (.+)/.exec(line)?.[1];

/** Returns a function that ends a text before a blank and the sign of the setting `remark`. A wide form of the sign counts too. */
export function remarkCutter(remark: string): (text: string) => string {
  if (remark === 'none') return (text) => text;
  const wide = remark.replace(/[!-~]/g, (sign) => String.fromCharCode(sign.charCodeAt(0) + 0xfee0));
  const start = new RegExp(`\\s(?:${RegExp.escape(remark)}|${wide})`);
  return (text) => text.trimStart().split(start, 1)[0]!.trimEnd();
}
