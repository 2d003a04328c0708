/**
 * The meaning of an answer that comes from a proxy, and not from the node behind it. It runs in a browser too.
 *
 * `connect`, the Python client and the commands treat faults on the way alike. No answer in time gives `API_UNREACHABLE`, and the next try
 * takes a new connection. A proxy's 408, 429 or 5xx, except 501 and 505, gives the same code, and the call is repeated as after a lost
 * connection. After 413, each half of the batch is sent by itself. A record that is too large alone gets `API_BIG`.
 */

import { isPqError, PqError } from '../../common/errors.ts';

/** A call is sent again so many times while a proxy turns it away. The pauses take three seconds at most. */
const MAX_REPEATS = 5;
/** Only the callers of these methods know whether a second copy is harmless. */
const COUNTED_METHODS: readonly string[] = ['Propose', 'ProposeMany', 'ImportWindows'];
/** A server that does not know POST or this version of HTTP is no proxy of a node. */
const LASTING_STATUSES: readonly number[] = [501, 505];
/** The statuses of a gateway that passes on only some calls. */
const GATEWAY_STATUSES: readonly unknown[] = [400, 403, 404, 405];

/** The error for an answer without a node's code. After `API_UNREACHABLE`, the call may have reached the node. */
export function proxyError(url: string, status: number): PqError {
  const said = `${url} answered with HTTP ${status}`;
  const data = { url, status };
  if (status === 413) return new PqError('API_BIG', `${said}: raise the proxy's limit on the size of requests.`, data);
  if (status === 429)
    return new PqError('API_UNREACHABLE', `${said}: try again later, or raise the proxy's rate limit.`, data);
  if (status === 408 || (status >= 500 && !LASTING_STATUSES.includes(status)))
    return new PqError('API_UNREACHABLE', `${said}: check the node behind this proxy, and the proxy's limits.`, data);
  return new PqError('API_ANSWER', `${said}, which no node does: check the address.`, data);
}

/** True if a proxy has turned the call away because of its rate. The node behind it may be well. */
export function isRateLimited(error: unknown): boolean {
  return isPqError(error, 'API_UNREACHABLE') && error.data.status === 429;
}

/** nginx limits rates with 503. Other proxies send it while their node is down, also after the node got the call. */
function mayBeRateLimited(error: unknown): boolean {
  return isPqError(error, 'API_UNREACHABLE') && error.data.status === 503;
}

/** True if a call goes to the same proxy again. */
export function isRepeatedAtProxy(error: unknown, method: string, repeats: number): boolean {
  if (repeats >= MAX_REPEATS) return false;
  return isRateLimited(error) || (mayBeRateLimited(error) && !COUNTED_METHODS.includes(method));
}

export function isRefusedByGateway(error: unknown): boolean {
  return isPqError(error, 'API_ANSWER') && GATEWAY_STATUSES.includes(error.data.status);
}

/** The two halves of a batch that was refused for its size, so that none of it was taken. Undefined for other errors, and for one item. */
export function halvesAfter<Item>(error: unknown, items: readonly Item[]): Item[][] | undefined {
  if (items.length < 2 || !isPqError(error, 'API_BIG')) return undefined;
  const middle = Math.ceil(items.length / 2);
  return [items.slice(0, middle), items.slice(middle)];
}

/** Sends the items in their order, in as many parts as a limit on the size needs. `send` must throw `API_BIG` only for its own batch. */
export async function sendInParts<Item>(
  items: readonly Item[],
  send: (part: readonly Item[]) => Promise<void>,
): Promise<void> {
  try {
    await send(items);
  } catch (error) {
    const halves = halvesAfter(error, items);
    if (halves === undefined) throw error;
    for (const half of halves) await sendInParts(half, send);
  }
}
