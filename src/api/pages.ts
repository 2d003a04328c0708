/** All paths besides the calls of the schema. `Door` protects them too. */

import type { IncomingMessage, ServerResponse } from 'node:http';
import type { NodeProblem, NodeStatus } from '../client/messages.ts';
import { isInConsensus } from '../client/node-problems.ts';
import { signersOf } from '../client/signers.ts';
import type { NodeService } from '../node/service/service.ts';
import type { Caller } from './access/access.ts';
import { PAGE_ANSWERS } from './page/answers.ts';
import { serveEvents } from './server-sent-events.ts';

export const METRICS_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export interface PageContext {
  /** Throws `NODE_STARTING` and `NODE_STOPPED`. */
  readonly serviceNow: () => NodeService;
  readonly caller: Caller;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Aborts when the node stops. */
  readonly stopping: AbortSignal;
}

/** Answers to GET, by path. A map, because HTTP/2 allows paths such as `constructor`, which every object has. */
export const PAGES: ReadonlyMap<string, (context: PageContext) => void | Promise<void>> = new Map([
  ...Object.entries(PAGE_ANSWERS),
  ['/events', serveEvents],
  ['/metrics', serveMetrics],
]);

const PROBLEMS: Readonly<Record<NodeProblem, (status?: NodeStatus) => string>> = {
  NODE_STARTING: () => 'the node is starting, and compares its disk with the blocks of the others',
  NODE_STOPPED: () => 'the node is stopping, or failed: see its log',
  NODE_NO_QUORUM: (status) => {
    const connected = `only ${(status?.peers.length ?? 0) + 1} of ${status?.validators} validators are connected`;
    const hasIdlePeer = status?.peers.some((peer) => !signersOf(status).includes(peer));
    return hasIdlePeer
      ? `only ${signersOf(status!).length} of ${status?.validators} validators are connected and sign`
      : connected;
  },
  NODE_NOT_SIGNING: () => 'this node only follows: propose at another one',
  NODE_BEHIND: () => 'the node is catching up with the network',
  HISTORY_PRUNED: () => 'the node cannot catch up, and gets no snapshot from its peers: see its log',
  SIGNER_UNREACHABLE: () => 'the signer of this validator does not answer',
  OWN_EQUIVOCATION: () => 'the key of this validator signed two blocks of one round: give it new keys',
  CLOCK_SKEW: () => 'the clock of this machine differs from those of the other validators',
  COMMIT_TIME_AHEAD: (status) =>
    `commit time is ahead of this machine's clock until ${new Date(status?.clock?.commitMs ?? 0).toISOString()}`,
  WINDOWS_UNKNOWN: () =>
    'records of some kind need windows that are unknown here or at too many members: see pq status',
  NODE_NO_MODELS: () => 'this node or too many members have no usable model or rule: see pq status',
  MODEL_UNREACHABLE: () => 'too many members get no answer from a language model: see pq status',
  NODE_FEW_VOTERS: () => 'too few validators sign for the votes that an approval needs',
  HISTORY_WANTED: () => 'the node lacks old decisions, so it takes no record with a key: see pq status',
};

/** Health checks for process managers. They need no token, so they reveal little. Undefined for other paths. */
export function probe(
  url: string,
  statusNow: () => NodeStatus | undefined,
): { readonly code: number; readonly text: string } | undefined {
  const [path, query] = url.split('?');
  if (path === '/healthz') return { code: 200, text: 'ok\n' };
  if (path !== '/readyz') return undefined;
  const status = statusNow();
  const problem = status === undefined ? 'NODE_STARTING' : status.problem;
  if (problem === null) return { code: 200, text: 'ok\n' };
  // A validator whose clock differs still signs with a quorum. All members may say so at once, and no restart helps.
  const code = query === 'for=consensus' && (isInConsensus(problem) || problem === 'CLOCK_SKEW') ? 200 : 503;
  return { code, text: `${problem}: ${PROBLEMS[problem](status)}\n` };
}

async function serveMetrics({ serviceNow, response }: PageContext): Promise<void> {
  const text = await serviceNow().metrics.text();
  response.writeHead(200, { 'content-type': METRICS_TYPE }).end(text);
}
