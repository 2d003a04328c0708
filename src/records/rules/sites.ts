/**
 * Reads hosts, IP addresses, URLs and mail addresses by the URL standard, as a browser does.
 *
 * The first host of a list needs a dot, unless it is `localhost`, because a bare word suggests a wrong column. A URL needs a scheme, and an
 * entry in a list of names must be more than a number.
 */
import { isIPv6 } from 'node:net';
import { ipRangeOf } from './ip-ranges.ts';
import { MAX_HOST_LENGTH, MAX_URL_LENGTH } from './limits.ts';

export interface Site {
  /** In small letters and Punycode, without a final dot. An IPv6 address has brackets. */
  readonly host: string;
  readonly isAddress: boolean;
  readonly hasScheme: boolean;
  /** False if another program may find another host in the text, or none. */
  readonly isClear: boolean;
  /** Undefined if the text is a host alone. */
  readonly url: Readonly<Record<'href' | 'protocol' | 'username' | 'port' | 'pathname' | 'search', string>> | undefined;
}

/** Such a host is its own standard form. */
const PLAIN_HOST = /^(?:[a-z\d_-]+\.)+[a-z]+$|^localhost$/;
/** Browsers need no slashes after the schemes of the first group. */
const SCHEME = /^(?:(https?|wss?|ftp):|[a-z][a-z\d+.-]*:(?=\/\/))/i;
const AUTHORITY = /^[/\\]*[^/\\?#]*/;
const ALONE = /^(?:[^/\\?#@:]+|\[[^\]]+\])$/;
const LABELS = /^[\w-]+(?:\.[\w-]+)*$/;
const ADDRESS = /^\[|^[\d.]+$/;
const MAPPED = /^\[::ffff:(\w+):(\w+)\]$/;
/** Without a scheme, `/a.example` is a path, and `a.example/b@c.example` is both a link and a mail address. */
const TWO_READINGS = /^(?:\/[^/]|[^/\\?#:@,;]*[/\\?#:@,;].*@[^/@]*[.。[])/;
/** A script goes to no host, and a mail may have further recipients. */
const NO_SINGLE_HOST = /^(?:(?:java|vb)script:|data:|mailto:.*\?)/i;
const SECOND_LINK = /[\s,;]\S{1,12}:\/\//;
/** Browsers read 010.0.0.1 as octal, and other programs as decimal. */
const OCTAL = /(?:^|[/@.])0+(?:[89]|[1-9]\d)/;

/** Undefined for a text that has no host, or is too long. */
export function siteOf(text: string): Site | undefined {
  if (text.length > MAX_URL_LENGTH) return undefined;
  if (text.length <= MAX_HOST_LENGTH && PLAIN_HOST.test(text))
    return { host: text, isAddress: false, hasScheme: false, isClear: true, url: undefined };
  if (text.length > MAX_HOST_LENGTH + 1 && ALONE.test(text.slice(0, MAX_HOST_LENGTH + 2))) return undefined;
  const joined = text.replaceAll('\t', '').replaceAll('\n', '').replaceAll('\r', '');
  const site = browsed(text, joined);
  if (!site?.isClear) return site;
  // Other programs end a link at a line break, or before a second link.
  const hasSecond = text.includes('://', site.hasScheme ? text.indexOf(':') + 1 : 0) && SECOND_LINK.test(text);
  return joined !== text || hasSecond || NO_SINGLE_HOST.test(text) ? { ...site, isClear: false } : site;
}

/** True for a URL whose host is not read, although a browser may find a short one in it. */
export function hasPaddedHost(text: string): boolean {
  const [start] = /^(?:https?|wss?|ftp):|^\/\//i.exec(text) ?? [];
  if (start === undefined) return false;
  return AUTHORITY.exec(text.slice(start.length, 2 * MAX_HOST_LENGTH))![0].length > MAX_HOST_LENGTH;
}

/** `joined`: the text without tabs and line breaks, which browsers leave out. */
function browsed(text: string, joined: string): Site | undefined {
  const [scheme, special] = SCHEME.exec(joined) ?? [];
  if (scheme === undefined) return /\s/.test(text) ? undefined : withoutScheme(text);
  const site = parsed(scheme, joined.slice(scheme.length));
  if (site === undefined || special !== undefined) return site;
  // The standard leaves the host of another scheme as it is written.
  const named = parsed('http:', site.host);
  return named && { ...named, url: site.url };
}

function withoutScheme(text: string): Site | undefined {
  const rest = text.includes(':') && isIPv6(text) ? `[${text}]` : text.replace(/^mailto:/i, '');
  const site = parsed('http:', rest);
  // The standard takes every word for a host, and 12 for the address 0.0.0.12.
  if (site === undefined || !/[.:]|^localhost$/.test(site.host)) return undefined;
  const { host, isAddress, isClear, url } = site;
  if (isAddress && host.startsWith('0.') && !/\..*\.|\[/.test(rest)) return undefined;
  return {
    host,
    isAddress,
    hasScheme: false,
    isClear: isClear && !TWO_READINGS.test(rest),
    url: ALONE.test(rest) ? undefined : url,
  };
}

function parsed(scheme: string, rest: string): Site | undefined {
  const [authority] = AUTHORITY.exec(rest)!;
  // The time for Punycode grows with the square of a host's length.
  if (authority.length - authority.lastIndexOf('@') > MAX_HOST_LENGTH + '@//.:65535'.length) return undefined;
  const url = URL.parse(scheme + rest);
  if (url === null) return undefined;
  const [, high, low = ''] = MAPPED.exec(url.hostname) ?? [];
  const { hostname } = high === undefined ? url : new URL(`http://0x${high}${low.padStart(4, '0')}`);
  const host = hostname.endsWith('.') ? hostname.replace(/(?<!\.)\.+$/, '') : hostname;
  const isAddress = ADDRESS.test(host);
  // Only browsers end a host at a backslash.
  const isClear = rest[authority.length] !== '\\' && (isAddress ? !OCTAL.test(authority) : LABELS.test(host));
  return { host, isAddress, hasScheme: true, isClear, url };
}

/** A form that joins the spellings for which many servers give one page. It has no fragment, and only a mail address keeps its user. */
export function pageOf({ host, hasScheme, url }: Site): string {
  if (url === undefined) return host;
  const start = hasScheme ? `${url.protocol}//` : `//${url.username.replaceAll('%22', '')}@`;
  const path = url.pathname.replace(/\/(?=\/|$)/g, '') + url.search;
  const plain = path.includes('%') ? path.replace(/%[2-7][\da-f]/gi, (sign) => decodeURIComponent(sign)) : path;
  return `${start}${host}${url.port && `:${url.port}`}${plain}`.toLowerCase();
}

/** The function `host` of conditions. Throws if the text has no clear host. */
export function standardHost(text: string): string {
  const site = siteOf(text.trim());
  if (!site?.isClear) throw new Error('it has no clear host');
  const decimal = site.isAddress ? ipRangeOf(text.trim()) : undefined;
  if (decimal && decimal.last !== ipRangeOf(site.host)?.first) throw new Error('it stands for several addresses');
  return site.host;
}

/** The function `address` of conditions. Throws if the text has no clear IP address. */
export function standardAddress(text: string): string {
  const host = standardHost(text);
  if (!ADDRESS.test(host)) throw new Error('it is no IP address');
  return host.replace(/[[\]]/g, '');
}
