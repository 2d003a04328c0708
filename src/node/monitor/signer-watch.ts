/**
 * Finds out which members sign. A session alone does not show it: a restored backup connects, and never makes a block.
 *
 * Each validator tells its peers why it cannot sign. Earlier releases tell nothing, and a member may be wrong or lie. So a member also
 * counts as absent while it makes no block in a round that others have reached. None of this is an input of the consensus.
 */

import type { NotSigning, NotSigningReason } from '../../client/messages.ts';
import { equalBytes } from '../../common/bytes.ts';
import type { Consensus } from '../../consensus/consensus.ts';
import type { AuthorIndex, PeerNumber } from '../../protocol/types.ts';
import type { Clock } from '../clock.ts';
import type { PeerChannel } from '../peer-channel.ts';
import { decodeNote, encodeNote, type MemberNote } from './member-notes.ts';

/** A request is `sequence u48 ‖ reason u8 ‖ note`, and its answer is empty. The highest sequence counts. It is a time, so it outlasts a restart. */
const FEATURE = 'signing/1';
const SEQUENCE_BYTES = 6;
const REPORT_BYTES = SEQUENCE_BYTES + 1;
/** A reason is sent as its place in this list; null: the validator signs. Add new ones at the end. */
const REASONS = [null, 'NO_RECORD', 'BEHIND', 'STARTING', 'SIGNER', 'DISK', 'OTHER'] as const;
export type OwnReason = (typeof REASONS)[number];

// All times are milliseconds.
/** The time between two looks while something is about to change, and otherwise. */
const LOOK_SOON_MS = 100;
const LOOK_MS = 1_000;
/** A healthy validator is starting or behind for moments. It reports these states only when they have lasted this long. */
const LASTING_MS = 5_000;
/** A new session's time to announce its features. Release 0.1.0-b announces none. */
const ANNOUNCE_MS = 1_000;
/** A member is absent when it has owed a block or an answer for this long. */
const ABSENT_MS = 10_000;
/** A member that has owed a block for this long gets new rounds, in case a message was lost. */
const REMIND_MS = 3_000;
/** The time between two reports to a peer while nothing changes. The answer shows that its process is not frozen. */
const REPEAT_MS = 2_500;
/** The time between two requests for rounds in an idle network, while only blocks can show whether a member signs. */
const PROBE_MS = 30_000;

export interface SignerWatchParts {
  readonly clock: Clock;
  readonly channel: Pick<PeerChannel, 'offer' | 'onAnnounced' | 'peersWith' | 'request'>;
  readonly consensus: Pick<Consensus, 'committee' | 'self' | 'authorsOf' | 'newestRoundOf' | 'status'>;
  /** Why this node cannot sign at this moment. */
  readonly ownReason: () => OwnReason;
  readonly ownNote: () => MemberNote;
  /** The peers that have sent a message since the last call. */
  readonly takeHeard: () => ReadonlySet<number>;
  /** False in the simulator, which checks that an idle network sends nothing. */
  readonly checksWhileIdle: boolean;
  readonly makeRounds: () => void;
  /** Called after each look. */
  readonly onLooked: () => void;
}

interface Session {
  /** `unknown` until the peer has announced its features, or has had its time for that. */
  reports: 'unknown' | 'yes' | 'no';
  /** The peer's newest report; undefined before the first. */
  heard: { readonly sequence: number; readonly reason: OwnReason } | undefined;
  /** The last report that the peer has confirmed. */
  told: { readonly reason: OwnReason; readonly note: Uint8Array; readonly atMs: number } | undefined;
  isTelling: boolean;
  ageMs: number;
  silentMs: number;
}

/** The round of a member's newest block, and for how long it has owed the next one. */
interface Progress {
  readonly round: number;
  readonly owedMs: number;
}

interface Count {
  readonly signers: readonly AuthorIndex[];
  readonly notSigning: readonly NotSigning[];
  readonly stake: number;
}

export class SignerWatch {
  readonly #parts: SignerWatchParts;
  readonly #sessions = new Map<PeerNumber, Session>();
  /** The progress of each member. It is kept when a session ends, so a member that connects again must still make a block. */
  #progress: Progress[] = [];
  #epoch = -1;
  #counted: Count = { signers: [], notSigning: [], stake: 0 };
  /** The reason that this node reports, and for how long it has had a reason that it does not report yet. */
  #own: OwnReason = null;
  #passingMs = 0;
  /** This node's encoded note, and whether it names a hindrance. */
  #note: Uint8Array = new Uint8Array(0);
  #isHindered = false;
  /** The newest note of each peer. It outlasts the session, so the kinds of an absent member are known. */
  readonly #notes = new Map<PeerNumber, MemberNote>();
  #sequence = 0;
  #lookedMs: number;
  /** The round that the network has reached, and when this node last saw it grow or asked for rounds. */
  #round = 0;
  #activeMs: number;
  #isProbeDue = false;
  #cancelLook: (() => void) | undefined;
  #isStopped = false;

  constructor(parts: SignerWatchParts) {
    this.#parts = parts;
    this.#lookedMs = this.#activeMs = parts.clock.now();
    parts.channel.offer(FEATURE, (peer, body) => this.#hear(peer, body));
    parts.channel.onAnnounced((peer) => {
      const session = this.#sessions.get(peer);
      if (session !== undefined) this.#setReports(session, parts.channel.peersWith(FEATURE).includes(peer));
      this.look();
    });
  }

  /** The members that are connected and sign, this node included. */
  get signers(): readonly AuthorIndex[] {
    return this.#current.signers;
  }

  /** The stake of {@link signers}. */
  get stake(): number {
    return this.#current.stake;
  }

  /** The members that are connected and do not sign. A member that has only just connected is in neither list. */
  get notSigning(): readonly NotSigning[] {
    return this.#current.notSigning;
  }

  /** The newest notes of the other members. */
  get notes(): Map<AuthorIndex, MemberNote> {
    const { consensus } = this.#parts;
    return new Map([...this.#notes].flatMap(([peer, note]) => consensus.authorsOf([peer]).map((at) => [at, note])));
  }

  /** The other members whose notes say that they follow commit time. */
  get followers(): readonly AuthorIndex[] {
    const peers = [...this.#notes].flatMap(([peer, { followsCommits }]) => (followsCommits ? peer : []));
    return this.#parts.consensus.authorsOf(peers);
  }

  /** A caller may ask before the next look, when the signer has just come back, or a new epoch has changed the places of members. */
  get #current(): Count {
    if (this.#epoch !== this.#parts.consensus.committee.epoch) {
      this.#advanceProgress(0);
      this.#count();
    }
    if (this.#own === 'SIGNER' && this.#parts.ownReason() === null) {
      this.#own = null;
      this.#count();
    }
    return this.#counted;
  }

  peerChanged(peer: PeerNumber, isUp: boolean): void {
    const fresh = { heard: undefined, told: undefined, isTelling: false, ageMs: 0, silentMs: 0 };
    this.#advance();
    // The first peers may announce their features before the node knows of their sessions.
    const reports = this.#parts.channel.peersWith(FEATURE).includes(peer) ? 'yes' : 'unknown';
    if (isUp) this.#sessions.set(peer, { reports, ...fresh });
    else this.#sessions.delete(peer);
    if (isUp) this.#notes.delete(peer);
    this.look();
  }

  /** Call it when a block was accepted. */
  wake(): void {
    if (this.#cancelLook !== undefined) return;
    this.#lookedMs = this.#parts.clock.now();
    this.#lookIn(LOOK_MS);
  }

  /** Call it after the start, and after a change of the committee. */
  look(): void {
    if (this.#isStopped) return;
    this.#advance();
    this.#renewNote();
    for (const [peer, session] of this.#sessions) this.#tell(peer, session);
    this.#count();
    this.#probe();
    this.#lookIn(this.#nextLookMs());
    this.#parts.onLooked();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelLook?.();
  }

  #renewNote(): void {
    const note = this.#parts.ownNote();
    const bytes = encodeNote(note);
    if (!equalBytes(bytes, this.#note)) this.#note = bytes;
    this.#isHindered = note.kinds.values().some((hindrance) => hindrance !== null);
  }

  #lookIn(delayMs: number | undefined): void {
    this.#cancelLook?.();
    const isWanted = delayMs !== undefined && !this.#isStopped;
    this.#cancelLook = isWanted ? this.#parts.clock.after(delayMs, () => this.look()) : undefined;
  }

  #nextLookMs(): number | undefined {
    const sessions = [...this.#sessions.values()];
    if (sessions.some(isUnknown)) return LOOK_SOON_MS;
    if (this.#parts.checksWhileIdle) return this.#own === 'STARTING' || this.#own === 'BEHIND' ? LOOK_SOON_MS : LOOK_MS;
    if (this.#isHindered) return LOOK_MS;
    const isOwing = (author: AuthorIndex): boolean => this.#progress[author]!.round < this.#round;
    const isUnsettled = (this.#parts.ownReason() ?? this.#own) !== null && this.#own !== 'NO_RECORD';
    return isUnsettled || this.signers.some((author) => author !== this.#parts.consensus.self && isOwing(author))
      ? LOOK_MS
      : undefined;
  }

  /** Adds the time since the last look to all waits. A pause of this process counts little, because the peers' messages are still unread. */
  #advance(): void {
    const { clock, ownReason, takeHeard, checksWhileIdle } = this.#parts;
    const elapsedMs = Math.min(clock.now() - this.#lookedMs, 2 * LOOK_MS);
    this.#lookedMs = clock.now();
    const reason = ownReason();
    const isPassing = this.#own === null && (reason === 'STARTING' || reason === 'BEHIND');
    this.#passingMs = isPassing ? this.#passingMs + elapsedMs : 0;
    if (!isPassing || this.#passingMs >= LASTING_MS || this.#parts.consensus.self === null) this.#own = reason;
    const heard = takeHeard();
    for (const [peer, session] of this.#sessions) {
      session.ageMs += elapsedMs;
      const owesAnswer = checksWhileIdle && session.reports === 'yes' && !heard.has(peer);
      session.silentMs = owesAnswer ? session.silentMs + elapsedMs : 0;
      if (session.reports === 'unknown' && session.ageMs >= ANNOUNCE_MS) this.#setReports(session, false);
    }
    this.#advanceProgress(elapsedMs);
  }

  #advanceProgress(elapsedMs: number): void {
    const { consensus, clock } = this.#parts;
    const { epoch, validators, stakes, validity } = consensus.committee;
    if (epoch !== this.#epoch) [this.#epoch, this.#progress, this.#round, this.#isProbeDue] = [epoch, [], 0, true];
    const rounds = validators.map(({ index }) => consensus.newestRoundOf(index));
    // A liar alone must not set the round that the others owe.
    let stake = 0;
    const supported = validators
      .map(({ index }) => index)
      .sort((a, b) => rounds[b]! - rounds[a]!)
      .find((author) => {
        stake += stakes[author]!;
        return stake >= validity;
      });
    const reached = Math.max(rounds[supported!]!, consensus.self === null ? 0 : rounds[consensus.self]!);
    if (reached > this.#round) this.#activeMs = clock.now();
    // A node that is behind does not have the newest blocks of anybody.
    const connected = consensus.status().behind ? [] : consensus.authorsOf([...this.#sessions.keys()]);
    this.#progress = rounds.map((round, author) => {
      const before = this.#progress[author];
      if (before?.round !== round || round >= this.#round) return { round, owedMs: 0 };
      const owedMs = before.owedMs + (connected.includes(author as AuthorIndex) ? elapsedMs : 0);
      if (before.owedMs < REMIND_MS && owedMs >= REMIND_MS) this.#isProbeDue = true;
      return { round, owedMs };
    });
    this.#round = reached;
  }

  #setReports(session: Session, reports: boolean): void {
    session.reports = reports ? 'yes' : 'no';
    if (!reports) this.#isProbeDue = true;
  }

  #hear(peer: PeerNumber, body: Uint8Array): Uint8Array | undefined {
    const session = this.#sessions.get(peer);
    if (session === undefined || body.length < REPORT_BYTES) return undefined;
    const sequence = Buffer.from(body.subarray(0, SEQUENCE_BYTES)).readUIntLE(0, SEQUENCE_BYTES);
    const reason = REASONS[Math.min(body[SEQUENCE_BYTES]!, REASONS.length - 1)] as OwnReason;
    const isFirst = session.heard === undefined;
    if (sequence > (session.heard?.sequence ?? -1)) {
      session.heard = { sequence, reason };
      const note = decodeNote(body.subarray(REPORT_BYTES));
      if (note === undefined) this.#notes.delete(peer);
      else this.#notes.set(peer, note);
    }
    // Later reports wait for the next look, so that a peer cannot cause many looks.
    if (isFirst) this.look();
    else this.wake();
    return new Uint8Array(0);
  }

  #tell(peer: PeerNumber, session: Session): void {
    const { clock, channel, checksWhileIdle } = this.#parts;
    const isDue = !this.#isTold(session) || (checksWhileIdle && clock.now() >= session.told!.atMs + REPEAT_MS);
    if (session.reports !== 'yes' || session.isTelling || !isDue) return;
    const [reason, note] = [this.#own, this.#note];
    const body = Buffer.concat([Buffer.alloc(REPORT_BYTES), note]);
    this.#sequence = Math.max(this.#sequence + 1, clock.now());
    body.writeUIntLE(this.#sequence, 0, SEQUENCE_BYTES);
    body[SEQUENCE_BYTES] = REASONS.indexOf(reason);
    session.isTelling = true;
    void channel.request(peer, FEATURE, body, REPEAT_MS).then((answer) => {
      session.isTelling = false;
      session.told = answer && { reason, note, atMs: clock.now() };
      if (!this.#isTold(session)) this.wake();
    });
  }

  #isTold({ told }: Session): boolean {
    return told?.reason === this.#own && told.note === this.#note;
  }

  #count(): void {
    const { consensus } = this.#parts;
    const reasons = new Map<AuthorIndex, NotSigningReason | null>(
      consensus.self === null ? [] : [[consensus.self, this.#own]],
    );
    for (const [peer, session] of this.#sessions) {
      const [author] = consensus.authorsOf([peer]);
      const reason = author === undefined ? undefined : this.#reasonOf(session, author);
      if (reason !== undefined) reasons.set(author!, reason);
    }
    const sorted = [...reasons].sort(([a], [b]) => a - b);
    const signers = sorted.flatMap(([author, reason]) => (reason === null ? author : []));
    const notSigning = sorted.flatMap(([validator, reason]) => (reason === null ? [] : { validator, reason }));
    const stake = signers.reduce((sum, author) => sum + consensus.committee.stakes[author]!, 0);
    this.#counted = { signers, notSigning, stake };
  }

  /** Null if the member signs; undefined if that is not known yet. */
  #reasonOf(session: Session, author: AuthorIndex): NotSigningReason | null | undefined {
    const { heard, silentMs } = session;
    if (silentMs >= ABSENT_MS) return 'SILENT';
    if (heard?.reason) return heard.reason;
    if (this.#progress[author]!.owedMs >= ABSENT_MS) return 'NO_BLOCKS';
    return isUnknown(session) ? undefined : null;
  }

  /** An idle network makes no blocks. So this node asks for a few rounds while it has no other way to learn whether a member signs. */
  #probe(): void {
    const { clock, consensus, checksWhileIdle, makeRounds } = this.#parts;
    const isDue = this.#isProbeDue || clock.now() >= this.#activeMs + PROBE_MS;
    if (!checksWhileIdle || !isDue || this.#own !== null) return;
    this.#isProbeDue = false;
    this.#activeMs = clock.now();
    const isDoubted = ([peer, { reports, heard }]: [PeerNumber, Session]): boolean =>
      consensus
        .authorsOf([peer])
        .some((author) => reports === 'no' || (!heard?.reason && this.#progress[author]!.owedMs >= REMIND_MS));
    if ([...this.#sessions].some(isDoubted)) makeRounds();
  }
}

/** True while a new session's first report may still be on its way. */
function isUnknown({ reports, heard, ageMs }: Session): boolean {
  return heard === undefined && reports !== 'no' && ageMs < ABSENT_MS;
}
