/** Tells whether every member knows records of labels. A validator of an earlier release would let its models judge them. */
import { utf8 } from '../../bytes.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import { PqError } from '../../errors.ts';
import { parseJson } from '../../json.ts';
import type { PeerChannel } from '../../node/peer-channel.ts';
import type { PeerNumber } from '../../protocol/types.ts';
import type { Store } from '../../store/store.ts';

export const LABELS_FEATURE = 'labels/1';
/** The name in the store of the members that had the feature at their last session. So a member that is down stops nobody's labels. */
const KNOWING = 'labels/knowing';

export interface ReadinessParts {
  readonly store: Pick<Store, 'getMeta' | 'setMeta'>;
  readonly channel: Pick<PeerChannel, 'offer' | 'peersWith' | 'onAnnounced'>;
  readonly consensus: Pick<Consensus, 'committee' | 'self' | 'authorsOf'>;
}

export class Readiness {
  readonly #parts: ReadinessParts;

  constructor(parts: ReadinessParts) {
    this.#parts = parts;
    parts.channel.offer(LABELS_FEATURE);
    parts.channel.onAnnounced((peer) => this.#missing(peer));
  }

  /** Throws `REPORT_MEMBERS_MISSING`. */
  require(): void {
    const members = this.#missing();
    if (members.length === 0) return;
    const message = `Your node keeps the label, but cannot publish it until these members have connected with release 0.2.0 or later: ${members.join(', ')}. Report it again then.`;
    throw new PqError('REPORT_MEMBERS_MISSING', message, { members });
  }

  /** Brings the store up to date, and returns the names of the other members that it lacks. `announced` has just named its features. */
  #missing(announced?: PeerNumber): string[] {
    const { store, channel, consensus } = this.#parts;
    const stored = new TextDecoder().decode(store.getMeta(KNOWING)) || '[]';
    const known = new Set<string>(parseJson(stored) as string[]);
    const having = new Set(consensus.authorsOf(channel.peersWith(LABELS_FEATURE)));
    const [asked] = consensus.authorsOf(announced === undefined ? [] : [announced]);
    const others = consensus.committee.validators.filter(({ index }) => index !== consensus.self);
    const knowing = others.filter(({ index, name }) => having.has(index) || (index !== asked && known.has(name)));
    const text = JSON.stringify(knowing.map(({ name }) => name));
    if (text !== stored) store.setMeta(KNOWING, utf8(text));
    return others.filter((member) => !knowing.includes(member)).map(({ name }) => name);
  }
}
