/** The forms in which a list compares host names, mail addresses and names. They are local to a member, and no pseudonym is made from them. */
import { domainToASCII } from 'node:url';
import { looseForm } from '../loose-form.ts';
import { MAX_HOST_LENGTH } from './limits.ts';

/** A host name. It may have a scheme or a mailbox before it, and a port or a path after it. */
const HOSTED = /^([a-z]+:\/\/)?([^\s/@]*@)?([^\s/@:?#,]*\.(?:\p{L}[\p{L}\p{M}]+|xn--[a-z\d-]+))\.?([:/?#]\S*)?$/iu;
/** Two or more words. Each has letters, and may have the signs of `O'Neil`, `Al-Amin` and `(Jr.)`. */
const SEVERAL_WORDS = /^[\s,]*(?:['‘’(-]*\p{L}[\p{L}\p{M}'‘’`.()-]*(?:[\s,]+|$)){2,}$/u;
/** Passports and payment systems write these letters as two (ICAO 9303). */
const DIGRAPHS: Readonly<Record<string, string>> = { ä: 'ae', ö: 'oe', ü: 'ue', ø: 'oe', å: 'aa' };
const WITH_DIGRAPH = /[äöüøå]/giu;
/** An account may be padded to 32 bytes. A padded small number is none, because its loose form would be a short id. */
const HEX_ID = /^(?:0x)?(?:0{24})?(?!0{21})([\da-f]{40}|[\da-f]{64})$/i;
const INNER_ACCOUNT = /(?<=[^\da-z])(?:0x)?([\da-f]{40})(?![\da-z])/gi;

export interface Hosted {
  /** In small letters, with the host in Punycode. A dot, a hyphen, a zero or an accent makes another owner, so these stay. */
  readonly form: string;
  /** The same with a leading `*.`. Undefined for a mail address or a URL. */
  readonly host: string | undefined;
}

/** Undefined unless the id looks like a host name, a mail address or a URL. Only a list without `holds` goes by the look. */
export function hostedOf(id: string): Hosted | undefined {
  const [, scheme = '', mailbox = '', host, rest = ''] = (id.includes('.') && HOSTED.exec(id)) || [];
  if (host === undefined) return undefined;
  const ascii = host.length <= MAX_HOST_LENGTH && /\P{ASCII}/u.test(host) ? domainToASCII(host) || host : host;
  const whole = (scheme + mailbox + ascii + rest.replace(/[:/?#]$/, '')).toLowerCase();
  // Publishers disagree on whether `*.name` covers the name itself. With this form, it stops that name and does not allow it.
  return { form: whole.replace(/^\*?[.@]/, ''), host: scheme + mailbox + rest === '' ? whole : undefined };
}

/** The entries that cover a host: `*.b.example` and `*.example` for `a.b.example`. */
export function wildcardsOver(host: string): string[] {
  return Array.from(host.matchAll(/(?<=.)\./g), ({ index }) => `*${host.slice(index)}`);
}

/** A name needs no letter, because a ship may be called `7-28`. But a number or an IPv4 address is none. */
export function isName(id: string): boolean {
  return /[\p{L}\p{N}]/u.test(id) && !/^[\d./]+$/.test(id);
}

/** The id, and its spelling with `oe` for `ö` if it has such letters. So `ö` matches `o` and `oe`, but these two do not match each other. */
export function transliterationsOf(id: string): string[] {
  if (id.search(WITH_DIGRAPH) < 0) return [id];
  return [id, id.replace(WITH_DIGRAPH, (letter) => DIGRAPHS[letter.toLowerCase()]!)];
}

/**
 * The forms of a name of several words; none for any other id. One has the words sorted. The other joins them with the given name first,
 * so that `AL-AMIN, Omar` is `Omar Al Amin` too.
 */
export function nameFormsOf(id: string): string[] {
  if (!SEVERAL_WORDS.test(id)) return [];
  const words = id.match(/[^\s,]+/g)!;
  const loose = words.map((word) => (/^[a-z]+$/i.test(word) ? word.toUpperCase() : looseForm(word)));
  const family = id.slice(0, id.indexOf(',') + 1).match(/[^\s,]+/g)?.length ?? 0;
  const givenFirst = loose.slice(family).join('') + loose.slice(0, family).join('');
  return [loose.sort().join(' '), givenFirst];
}

/** For an account or a hash in hex: its digits with `0x` and without. */
export function otherHexFormsOf(id: string): string[] {
  const [, digits] = HEX_ID.exec(id) ?? [];
  return digits === undefined ? [] : [digits, `0x${digits}`];
}

/** The hex accounts behind other text, as in `ETH 0x…` or `eip155:1:0x…`. Those of a clear remark do not count. */
export function accountsWithin(id: string): string[] {
  if (id.search(INNER_ACCOUNT) < 0) return [];
  const [listed] = id.split(/\s(?:#|\/\/)\s\D/, 1);
  return Array.from(listed!.matchAll(INNER_ACCOUNT), ([, digits]) => `0x${digits}`);
}
