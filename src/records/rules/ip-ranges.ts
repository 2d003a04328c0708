/** IP addresses and their ranges, as texts that sort like the addresses. `net.BlockList` would try its ranges one by one. */
import { isIPv6 } from 'node:net';

/** Each end is the IP version, and then the address in hex of a fixed length. So `::/0` covers no IPv4 address. */
export interface IpRange {
  readonly first: string;
  readonly last: string;
}

const IPV4 = /^(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})$/;
/** A server on both IP versions reports an IPv4 address with this beginning. */
const MAPPED = `6${'0'.repeat(20)}ffff`;
/** Most other texts fail this one test at once. */
const BEGINNING = /^[\da-f.:[\]]{2,60}(?:$|[%/ -])/i;
const CIDR = /^([^/]+)\/(\d{1,3})$/;
const FROM_TO = /^([\da-f.:]+) ?- ?([\da-f.:]+)$/i;
const WITH_PORT = /^(?:\[([^\]]+)\]|([\d.]+))(?::\d{1,5})?$/;
/** Some programs read a part with a leading zero as octal. */
const PADDED = /^(?:\d+\.)*0\d+(?:[./]|$)/;

const hexOf = (number: number | bigint, digits: number): string => number.toString(16).padStart(digits, '0');
const unmapped = (key: string): string => (key.startsWith(MAPPED) ? `4${key.slice(MAPPED.length)}` : key);

function keyOf(text: string): string | undefined {
  const bytes = IPV4.exec(text)?.slice(1).map(Number);
  if (bytes?.every((byte) => byte < 256)) return `4${bytes.map((byte) => hexOf(byte, 2)).join('')}`;
  if (!text.includes(':') || !isIPv6(text)) return undefined;
  // The parser of URLs writes every group in hex, also a final IPv4 address.
  const host = URL.parse(`http://[${text.split('%')[0]}]`)?.hostname;
  if (host === undefined) return undefined;
  const [left = [], right = []] = host
    .slice(1, -1)
    .split('::')
    .map((side) => side.split(':').map((group) => group.padStart(4, '0')));
  return `6${left.join('').padEnd(32 - 4 * right.length, '0')}${right.join('')}`;
}

/** Reads an address, `198.51.100.0/24` or `198.51.100.7-198.51.100.9`. Undefined for any other text. */
export function ipRangeOf(text: string): IpRange | undefined {
  if (!BEGINNING.test(text)) return undefined;
  const [, network, bits] = CIDR.exec(text) ?? [];
  if (network !== undefined) return networkOf(keyOf(network), Number(bits));
  const [, from, to] = FROM_TO.exec(text) ?? [];
  const [, inBrackets, beforePort] = WITH_PORT.exec(text) ?? [];
  const start = keyOf(from ?? inBrackets ?? beforePort ?? text);
  const end = to === undefined ? start : keyOf(to);
  if (start === undefined || end === undefined) return undefined;
  const range = { first: unmapped(start), last: unmapped(end) };
  return range.first[0] === range.last[0] && range.first <= range.last ? range : undefined;
}

function networkOf(key: string | undefined, bits: number): IpRange | undefined {
  if (key === undefined) return undefined;
  const digits = key.length - 1;
  if (bits > 4 * digits) return undefined;
  const hosts = (1n << BigInt(4 * digits - bits)) - 1n;
  const address = BigInt(`0x${key.slice(1)}`);
  const first = key[0] + hexOf(address & ~hosts, digits);
  const last = key[0] + hexOf(address | hosts, digits);
  // Lists of reserved networks have ::ffff:0:0/96, and do not mean all IPv4 addresses.
  return bits > 96 ? { first: unmapped(first), last: unmapped(last) } : { first, last };
}

/** True for a text of {@link ipRangeOf} that has a port, a zone or leading zeros. It may mean another address, or only a part of one. */
export function isUnusualAddress(text: string): boolean {
  return PADDED.test(text) || /%|(?:\]|^[\d.]+):\d+$/.test(text);
}

/** Joins ranges that overlap. Each text is the first address, a blank and the last one. */
export function mergedRanges(ranges: IpRange[]): string[] {
  const merged: { first: string; last: string }[] = [];
  for (const { first, last } of ranges.sort((a, b) => (a.first < b.first ? -1 : Number(a.first > b.first)))) {
    const previous = merged.at(-1);
    if (previous === undefined || previous.last < first) merged.push({ first, last });
    else if (previous.last < last) previous.last = last;
  }
  return merged.map(({ first, last }) => `${first} ${last}`);
}

/** `floorOf` gives the greatest text of {@link mergedRanges} that is not above its argument. */
export function isCovered({ first, last }: IpRange, floorOf: (text: string) => string | undefined): boolean {
  const end = floorOf(`${first}~`)?.split(' ')[1];
  return end !== undefined && last <= end;
}
