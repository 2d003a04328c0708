/**
 * Members fetch each other's forests. The connection proves the author, so nothing is signed or relayed. A request also names the asker's
 * own forest, so that the peer learns of a new one at once. The answer is the forest, or empty.
 */
import { hash } from 'node:crypto';
import { utf8 } from '../../common/bytes.ts';
import { parseJson } from '../../common/json.ts';
import type { Clock } from '../../node/clock.ts';
import type { PeerChannel } from '../../node/peer-channel.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import type { KindForests } from './kind-forests.ts';

export const FORESTS_FEATURE = 'forests/1';
/** Time between two requests to a peer that has told of nothing new, and the first pause after a lost one. Milliseconds. */
const [ASK_AGAIN_MS, RETRY_MS] = [600_000, 2000];
const MAX_REQUEST_BYTES = 512;
const NOTHING = new Uint8Array(0);

/** The hashes are hex, and empty for no forest. `has` is null if the asker takes no new forest yet. */
interface Request {
  readonly kind: string;
  readonly has: string | null;
  readonly own: string;
}

export interface ExchangeParts {
  readonly clock: Clock;
  readonly channel: Pick<PeerChannel, 'offer' | 'onAnnounced' | 'peersWith' | 'request'>;
  /** Undefined for a peer that is not in the current committee. */
  readonly memberOf: (peer: PeerNumber) => string | undefined;
}

/** The requests for one kind to one peer. */
interface Link {
  askMs: number;
  /** No request is sent before this time. */
  pauseMs: number;
  failures: number;
  /** The own forest that the peer knows of. */
  told: string;
  /** The peer's forest that this node had at the last look. */
  had: string;
}

export class Exchange {
  readonly #parts: ExchangeParts;
  readonly #kinds: ReadonlyMap<string, KindForests>;
  readonly #links = new Map<PeerNumber, Map<string, Link>>();

  /** `kinds`: by kind. */
  constructor(parts: ExchangeParts, kinds: ReadonlyMap<string, KindForests>) {
    this.#parts = parts;
    this.#kinds = kinds;
    parts.channel.offer(FORESTS_FEATURE, (peer, body) => this.#answer(peer, body));
    parts.channel.onAnnounced((peer) => this.#links.delete(peer));
  }

  /** Sends the requests that are due. */
  run(): void {
    const { clock, channel, memberOf } = this.#parts;
    for (const peer of channel.peersWith(FORESTS_FEATURE)) {
      const member = memberOf(peer);
      for (const [kind, held] of member === undefined ? [] : this.#kinds) {
        const link = this.#linkOf(peer, kind);
        const own = held.published?.sha256 ?? '';
        const has = held.takesFrom(member!) ? held.hashOf(member!) : null;
        if (has === '' && link.had !== '') link.askMs = 0;
        link.had = held.hashOf(member!);
        const isDue = link.told !== own || (has !== null && clock.now() >= link.askMs);
        if (isDue && clock.now() >= link.pauseMs) void this.#ask(peer, member!, link, { kind, has, own });
      }
    }
  }

  #linkOf(peer: PeerNumber, kind: string): Link {
    const links = this.#links.get(peer) ?? new Map<string, Link>();
    const link = links.get(kind) ?? { askMs: 0, pauseMs: 0, failures: 0, told: '', had: '' };
    this.#links.set(peer, links.set(kind, link));
    return link;
  }

  async #ask(peer: PeerNumber, member: string, link: Link, request: Request): Promise<void> {
    const { clock, channel } = this.#parts;
    const held = this.#kinds.get(request.kind)!;
    link.pauseMs = Number.POSITIVE_INFINITY;
    if (request.has !== null) link.askMs = clock.now() + ASK_AGAIN_MS;
    const answer = await channel.request(peer, FORESTS_FEATURE, utf8(JSON.stringify(request)));
    if (answer === undefined) {
      link.askMs = 0;
      link.pauseMs = clock.now() + Math.min(ASK_AGAIN_MS, RETRY_MS * 2 ** link.failures++);
      return;
    }
    Object.assign(link, { pauseMs: 0, failures: 0, told: request.own });
    if (answer.length === 0 || !held.takesFrom(member)) return;
    const sha256 = hash('sha256', answer);
    if (sha256 !== held.hashOf(member)) held.take(member, answer, sha256);
  }

  /** A peer that this node does not know as a member gets no answer, and so asks again later. */
  #answer(peer: PeerNumber, body: Uint8Array): Uint8Array | undefined {
    const member = this.#parts.memberOf(peer);
    const request = member === undefined ? undefined : requestOf(body);
    if (request === undefined) return undefined;
    const held = this.#kinds.get(request.kind);
    if (held === undefined) return NOTHING;
    if (request.own !== '' && request.own !== held.hashOf(member!)) this.#linkOf(peer, request.kind).askMs = 0;
    const { published } = held;
    return published === undefined || [null, published.sha256].includes(request.has)
      ? NOTHING
      : utf8(published.published);
  }
}

function requestOf(body: Uint8Array): Request | undefined {
  if (body.length > MAX_REQUEST_BYTES) return undefined;
  try {
    const { kind, has, own } = parseJson(new TextDecoder().decode(body)) as Readonly<Record<string, unknown>>;
    const isWhole = typeof kind === 'string' && typeof own === 'string' && (has === null || typeof has === 'string');
    return isWhole ? { kind, has, own } : undefined;
  } catch {
    return undefined;
  }
}
