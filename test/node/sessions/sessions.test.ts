import { expect, test } from 'vitest';
import { ClientService } from '../../../src/api/client-service.ts';
import { encodeClientMessage, MAX_SUBMIT_PROPOSALS } from '../../../src/client/messages.ts';
import type { Input } from '../../../src/consensus/io.ts';
import { EventHub } from '../../../src/node/monitor/event-hub.ts';
import { Sessions } from '../../../src/node/sessions/sessions.ts';
import { encodePayload } from '../../../src/protocol/blocks/payload.ts';
import {
  MAX_CERTIFICATE_COMMITS,
  MAX_COMMIT_BLOCKS,
  MAX_COMMIT_VOTES,
  MAX_FETCH_REFS,
  MAX_MESSAGE_BYTES,
  MAX_VALIDATORS,
} from '../../../src/protocol/constants.ts';
import { encodeMessage } from '../../../src/protocol/messages.ts';
import { entryOf } from '../../../src/protocol/proofs/certificate.ts';
import type { AuthorIndex, BlockDigest, CommitIndex, PeerNumber, Round } from '../../../src/protocol/types.ts';
import { PEER_MESSAGE_BYTES_MAX } from '../../../src/qzmq/constants.ts';
import type { Transport } from '../../../src/qzmq/transport.ts';
import { makeBlock } from '../../support/chain.ts';
import { committee, kernels } from '../../support/consensus-bench.ts';
import { makeHistory } from '../../support/history.ts';
import { ManualClock } from '../manual-clock.ts';

/** The node's side of a transport that remembers what clients are told. */
function setUp() {
  const told = new Map<number, string[]>();
  const closed: number[] = [];
  const posted: Input[] = [];
  const hub = new EventHub(() => undefined);
  const backend = {
    proposals: { followers: { drop: () => undefined } },
    evidence: { all: () => [] },
    events: hub,
  } as never;
  const sessions = new Sessions({
    clock: new ManualClock(),
    post: (input) => void posted.push(input),
    onPeer: () => undefined,
    onNotice: () => undefined,
    serve: (session) => new ClientService(session, backend),
  });
  const sent: unknown[] = [];
  sessions.attach({
    send: (to: number, _: Uint8Array, kind: string) => void sent.push([to, kind]),
    broadcast: (_: Uint8Array, kind: string) => void sent.push(['all', kind]),
    sendClient: (client: number, bytes: Uint8Array) => {
      told.set(client, [...(told.get(client) ?? []), Buffer.from(bytes).toString('latin1')]);
      return 'ok';
    },
    closeClient: (client: number) => {
      closed.push(client);
      sessions.onClientDown(client);
    },
  } as unknown as Transport);
  const come = (client: number, host: string) => sessions.onClientUp(client, undefined, host);
  return { sessions, sent, told, closed, posted, come, hub };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

test('only pushed blocks are consensus; the rest passes between committees too', () => {
  const { sessions, sent } = setUp();
  sessions.send('all', Uint8Array.of(1));
  sessions.send(2 as PeerNumber, Uint8Array.of(7));
  expect(sent).toEqual([
    ['all', 'consensus'],
    [2, 'sync'],
  ]);
});

test('the longest answer of commit sync is a valid message, and the transport takes messages of any valid length', () => {
  expect(PEER_MESSAGE_BYTES_MAX).toBe(MAX_MESSAGE_BYTES);
  const { commits } = makeHistory(kernels, committee, 4);
  const { commit, refs, digest } = commits[0]!;
  const commitVotes = Array.from({ length: MAX_COMMIT_VOTES }, (_, i) => ({ index: (i + 1) as CommitIndex, digest }));
  const entry = entryOf(makeBlock(kernels, committee, 5, 0, { commitVotes }));
  const answer = encodeMessage({
    kind: 'commitsReply',
    commits: [{ commit, refs: new Array(MAX_COMMIT_BLOCKS).fill(refs[0]) }],
    certificate: {
      commits: new Array(MAX_CERTIFICATE_COMMITS).fill(commit),
      entries: new Array(MAX_VALIDATORS).fill(entry),
    },
  });
  expect(answer.length).toBeGreaterThan(1_500_000);
});

test('a peer that floods the node with messages keeps it busy for a moment only, and the others are heard', () => {
  const { sessions, posted } = setUp();
  for (let i = 0; i < 100_000; i++) sessions.onMessage(3, Uint8Array.of(200));
  expect(posted.length).toBe(8000);
  sessions.onMessage(2, Uint8Array.of(2));
  expect(posted.at(-1)).toMatchObject({ type: 'message', peer: 2 });
});

test('each block that a peer requests counts as a message', () => {
  const { sessions, posted } = setUp();
  const ref = { round: 1 as Round, author: 0 as AuthorIndex, digest: new Uint8Array(32) as BlockDigest };
  const request = encodeMessage({ kind: 'fetchBlocks', refs: new Array(MAX_FETCH_REFS).fill(ref) });
  for (let i = 0; i < 8000; i++) sessions.onMessage(3, request);
  expect(posted.length).toBeGreaterThanOrEqual(100);
  expect(posted.length).toBeLessThan(1000);
});

test('a client that sends much faster than it is answered is told so and sent away; others stay', () => {
  const { sessions, told, closed, come } = setUp();
  come(1, '192.0.2.1');
  come(2, '192.0.2.2');
  const long = new Uint8Array(60 * 1024);
  for (let i = 0; i < 1000; i++) sessions.onClientMessage(1, long);
  sessions.onClientMessage(2, long);
  expect(closed).toEqual([1]);
  expect(told.get(1)?.join()).toContain('CLIENT_FLOOD');
  expect(told.get(2)).toBeUndefined();
});

test('of 65 clients that subscribe to events, one of the address with most of them is sent away', async () => {
  const { sessions, told, closed, come } = setUp();
  const subscribe = encodeClientMessage({ kind: 'subscribe', requestId: 1, topics: ['photon'] });
  for (let client = 1; client <= 65; client++) {
    come(client, client % 3 === 0 ? '192.0.2.1' : '192.0.2.2');
    sessions.onClientMessage(client, subscribe);
    while (told.get(client) === undefined) await turn();
  }
  expect(closed).toEqual([1]);
  expect(told.get(1)?.join()).toContain('CLIENT_EVENTS_FULL');
});

test('an event that is too long for a message is reported, and the events after it are still sent', async () => {
  const { sessions, told, closed, come, hub } = setUp();
  come(1, '192.0.2.1');
  sessions.onClientMessage(1, encodeClientMessage({ kind: 'subscribe', requestId: 1, topics: ['alarm'] }));
  while (told.get(1) === undefined) await turn();
  const alarm = { type: 'alarm', atMs: 1, fatal: false, code: 'TEST' } as const;
  hub.emit({ ...alarm, message: 'x'.repeat(2 * 1024 * 1024) });
  hub.emit({ ...alarm, message: 'short' });
  expect(told.get(1)?.map((text) => /CLIENT_ANSWER_BIG|short/.exec(text)?.[0])).toEqual([
    undefined,
    'CLIENT_ANSWER_BIG',
    'short',
  ]);
  expect(closed).toEqual([]);
});

test('a submit with too many proposals, or without a list of proposals, is refused with a code', async () => {
  const { sessions, told, come } = setUp();
  come(1, '192.0.2.1');
  const submit = (requestId: number, payload: Uint8Array) => {
    sessions.onClientMessage(1, encodeClientMessage({ kind: 'submit', requestId, payload }));
  };
  submit(1, encodePayload(new Array(MAX_SUBMIT_PROPOSALS + 1).fill(new Uint8Array(23))));
  submit(2, Uint8Array.of(7, 0, 0, 0));
  while ((told.get(1)?.length ?? 0) < 2) await turn();
  expect(told.get(1)).toEqual([expect.stringContaining('CLIENT_LIMIT'), expect.stringContaining('SSZ_OFFSET')]);
});
