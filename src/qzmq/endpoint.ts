/** Endpoints: `host:port`, an IPv6 host in brackets. */
import { isIPv6 } from 'node:net';
import { PqError } from '../common/errors.ts';
import { ENDPOINT_BYTES_MAX } from './constants.ts';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** Names begin with a letter or a digit, because libzmq, which clients dial with, refuses others. */
const HOST_PORT = /^(?:\[([0-9a-fA-F:.]+)\]|([a-zA-Z0-9][a-zA-Z0-9._-]*)):([0-9]{1,5})$/;

/** Undefined unless the text is a host and a port of 1 … 65535. */
export function parseEndpoint(text: string): Endpoint | undefined {
  const match = text.length <= ENDPOINT_BYTES_MAX ? HOST_PORT.exec(text) : null;
  if (match === null) return undefined;
  const [, bracketed, name, digits] = match;
  const port = Number(digits);
  if (port < 1 || port > 65_535 || (bracketed !== undefined && !isIPv6(bracketed))) return undefined;
  return { host: bracketed ?? name ?? '', port };
}

/** As {@link parseEndpoint}; throws `QZMQ_BAD_ADDRESS`. */
export function requireEndpoint(text: string): Endpoint {
  const endpoint = parseEndpoint(text);
  if (endpoint === undefined) {
    throw new PqError('QZMQ_BAD_ADDRESS', `"${text.slice(0, 80)}" is not HOST:PORT, for example 127.0.0.1:5001`, {
      endpoint: text,
    });
  }
  return endpoint;
}

export function formatEndpoint({ host, port }: Endpoint): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

const LOOPBACK_NAMES: readonly string[] = ['localhost', '127.0.0.1', '::1'];

/** True if both lead to one listener. The names of the loopback count as one host. */
export function isSameEndpoint(one: string, other: string): boolean {
  const [a, b] = [requireEndpoint(one), requireEndpoint(other)];
  const isLocal = LOOPBACK_NAMES.includes(a.host) && LOOPBACK_NAMES.includes(b.host);
  return a.port === b.port && (isLocal || a.host === b.host);
}

/** True for addresses that mean "every interface". Nobody can dial them. */
export function isWildcard(host: string): boolean {
  return host === '0.0.0.0' || host === '::';
}

/** The host of a network address. The owner of one IPv6 address usually has 2^64 of them, so these count as one host. */
export function hostOf(address: string): string {
  const mapped = address.replace(/^::ffff:(?=[0-9.]+$)/, '');
  if (!mapped.includes(':')) return mapped;
  const [head = '', tail] = mapped.split('::');
  const before = head === '' ? [] : head.split(':');
  const after = tail === undefined || tail === '' ? [] : tail.split(':');
  const zeros = Array.from({ length: Math.max(0, 8 - before.length - after.length) }, () => '0');
  return [...before, ...zeros, ...after].slice(0, 4).join(':');
}
