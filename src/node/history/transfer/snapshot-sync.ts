/**
 * Snapshot sync brings a node that cannot replay the history to a recent commit. It follows the closing certificates to the newest
 * committee, asks its members for offers, fetches the newest one that f + 1 stake shares, and installs it. Commit sync does the rest.
 */

import type { SnapshotProgress } from '../../../client/messages.ts';
import { equalBytes } from '../../../common/bytes.ts';
import { isPqError, PqError } from '../../../common/errors.ts';
import type { Consensus } from '../../../consensus/consensus.ts';
import type { ConsensusEvent } from '../../../consensus/events.ts';
import { kernelCheck, verify } from '../../../crypto/verify.ts';
import type { Committee } from '../../../protocol/committee/committee.ts';
import type { Validator } from '../../../protocol/committee/members.ts';
import { MAX_VALIDATORS } from '../../../protocol/constants.ts';
import type { VerifySignature } from '../../../protocol/proofs/certificate.ts';
import type { TrustedCheckpoint } from '../../../protocol/proofs/checkpoint.ts';
import type { Certificate, PeerNumber } from '../../../protocol/types.ts';
import type { Log } from '../../log.ts';
import type { PeerChannel } from '../../peer-channel.ts';
import type { Epochs } from '../epochs.ts';
import type { HistoryOptions } from '../history.ts';
import { Download, type Downloaded, type DownloadParts } from './download.ts';
import { type InstallParts, install } from './install.ts';
import { decodeOffers, encodeRequest, type Offer, SNAPSHOTS_FEATURE, type SnapshotRequest } from './messages.ts';
import { NewestCommittee } from './newest-committee.ts';
import { type MemberOffers, type SharedOffer, sharedOffer } from './shared-offer.ts';
import { Sources } from './sources.ts';

/** The pause between two looks doubles from the first to the longest, while the node is behind. Milliseconds. */
const FIRST_PAUSE_MS = 200;
const LONGEST_PAUSE_MS = 60_000;
/** A peer's time for its closing certificates or offers, unless the pause is longer. Milliseconds. */
const ASK_TIMEOUT_MS = 2_000;
/** A snapshot is taken when commit sync has brought nothing for this long, although peers claim to keep the history. Milliseconds. */
const STALLED_MS = 20_000;
/** A stranded node tells its operator after this long without a shared offer. Milliseconds. */
const UNAVAILABLE_MS = 3_000;
/** Milliseconds from one line of progress in the log to the next, and between two lines about wrong answers of one peer. */
const LOG_EVERY_MS = 10_000;

export interface SnapshotSyncParts extends InstallParts, Omit<DownloadParts, 'verifySignature'> {
  readonly options: Pick<HistoryOptions, 'retain' | 'snapshotEvery'>;
  readonly channel: Pick<PeerChannel, 'request' | 'peersWith' | 'onAnnounced'>;
  readonly consensus: Pick<Consensus, 'status' | 'self' | 'committee' | 'roster' | 'authorsOf'>;
  readonly epochs: Pick<Epochs, 'close' | 'link'>;
  readonly committeeOf: (epoch: number) => Committee | undefined;
  /** Offers of committees before it do not count. */
  readonly checkpoint: TrustedCheckpoint | undefined;
  /** True while the archive copies decisions from the old commits, which an install would remove. */
  readonly isLogNeeded: () => boolean;
  readonly ownKey: Uint8Array;
  /** Makes the members of a later committee reachable. `standsIn`: see the input `expect` of the consensus. */
  readonly expect: (committee: Committee, standsIn: boolean) => void;
  /** Suspends the consensus. Resolves when nothing writes history any more. */
  readonly suspend: () => Promise<void>;
  /** Recovers from the installed snapshot, whose commit begins this certificate. */
  readonly resume: (certificate: Certificate) => void;
  /** Called when the node cannot continue. */
  readonly onFailed: (error: unknown) => void;
  readonly log: Log;
}

export class SnapshotSync {
  readonly #parts: SnapshotSyncParts;
  readonly newest: NewestCommittee;
  /** A node that must keep its whole history takes no snapshot, because that would leave a gap. */
  readonly #isEnabled: boolean;
  #isRunning = false;
  /** True for a node that started with hardly any history, until it has caught up. */
  #isNew = false;
  #isLooking = false;
  #isDue = false;
  #pauseMs = FIRST_PAUSE_MS;
  #cancelPause: (() => void) | undefined;
  /** The last executed commit at the last look. */
  #lookedIndex = -1;
  /** Since when a newer snapshot has been on offer while commit sync brought nothing. */
  #stalledSinceMs: number | undefined;
  /** Since when this node has been stranded without an offer. */
  #strandedSinceMs: number | undefined;
  #isUnavailable = false;
  /** The download in progress, or the last one that failed. */
  #download: Download | undefined;
  #isFetching = false;
  #installing: Promise<void> | undefined;
  #check: VerifySignature | undefined;
  readonly #blamedMs = new Map<PeerNumber, number>();

  constructor(parts: SnapshotSyncParts) {
    this.#parts = parts;
    this.#isEnabled = parts.options.retain !== 'all' && parts.options.snapshotEvery > 0;
    this.newest = new NewestCommittee({
      ...parts,
      current: () => parts.consensus.committee,
      verifySignature: this.#verifySignature,
      onLater: (committee) => this.#expect(committee),
    });
    parts.channel.onAnnounced(() => this.#wake());
  }

  /** Null while no snapshot is being fetched or installed. */
  get progress(): SnapshotProgress | null {
    const download = this.#isFetching ? this.#download : undefined;
    return download ? { commit: download.offer.index, bytes: download.bytes, totalBytes: download.offer.bytes } : null;
  }

  /** True if a stranded node can expect a snapshot. */
  get isAvailable(): boolean {
    return this.#isEnabled && !this.#isUnavailable;
  }

  /** True if this node takes no snapshots, and no member is left that could send it the commits of its epoch. */
  get isCutOff(): boolean {
    const { consensus, channel } = this.#parts;
    const { committee } = this.newest;
    if (this.#isEnabled || committee.epoch === consensus.committee.epoch) return false;
    const hasStayed = ({ index, publicKey }: Validator): boolean =>
      index !== consensus.self && committee.validators.some((member) => equalBytes(member.publicKey, publicKey));
    const connected = consensus.authorsOf(channel.peersWith(SNAPSHOTS_FEATURE));
    return connected.length === 0 && !consensus.committee.validators.some(hasStayed);
  }

  /** True from the suspension of the consensus until it has recovered. */
  get isInstalling(): boolean {
    return this.#installing !== undefined;
  }

  /** Call it after recovery. `chain`: encoded closing certificates that the operator has given. Throws `CONFIG_EPOCHS`. */
  async start(chain?: Uint8Array): Promise<void> {
    const { consensus, options } = this.#parts;
    this.newest.start();
    try {
      if (chain) await this.newest.follow(chain);
    } catch (cause) {
      if (!isPqError(cause)) throw cause;
      const message = `The file of epochs does not prove the committees of this network: make it again with pq committee chain. ${cause.message}`;
      throw new PqError('CONFIG_EPOCHS', message, { epoch: this.newest.committee.epoch }, cause);
    }
    this.#isNew = consensus.status().executedIndex < options.snapshotEvery;
    this.#isRunning = true;
  }

  record(event: ConsensusEvent): void {
    if ((event.type === 'refused' || event.type === 'alarm') && event.code === 'HISTORY_PRUNED') this.#wake();
    if (event.type === 'certified' && this.#isNew) this.#isNew = this.#isBehind;
  }

  /** Resolves when nothing is written any more. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#cancelPause?.();
    await this.#installing?.catch(() => undefined); // The look that waits for it reports the error.
  }

  readonly #verifySignature: VerifySignature = (...check) => {
    this.#check ??= kernelCheck(this.#parts.kernels, MAX_VALIDATORS) ?? verify;
    return this.#check(...check);
  };

  /** If this node is the only member, its source is the member before it: usually its previous home. */
  #expect(newest: Committee): void {
    const { ownKey, committeeOf, expect } = this.#parts;
    const isAlone = newest.size === 1 && equalBytes(newest.validators[0]!.publicKey, ownKey);
    const before = isAlone ? committeeOf(newest.epoch - 1) : undefined;
    expect(before?.size === 1 ? before : newest, before?.size === 1);
  }

  get #isBehind(): boolean {
    const { behind, syncing, epoch } = this.#parts.consensus.status();
    return behind || syncing || this.newest.committee.epoch > epoch;
  }

  #wake(): void {
    this.#pauseMs = FIRST_PAUSE_MS;
    if (this.#isLooking) this.#isDue = true;
    else this.#lookIn(0);
  }

  #lookIn(delayMs: number): void {
    this.#cancelPause?.();
    if (!this.#isRunning) return;
    this.#cancelPause = this.#parts.clock.after(delayMs, () => {
      this.#isLooking = true;
      this.#isDue = false;
      this.#look().then(
        () => {
          this.#isLooking = false;
          if (this.#isDue || this.#isBehind) this.#lookIn(this.#pauseMs);
          else this.#download = undefined;
          this.#pauseMs = Math.min(2 * this.#pauseMs, LONGEST_PAUSE_MS);
        },
        (error: unknown) => this.#parts.onFailed(error),
      );
    });
  }

  async #look(): Promise<void> {
    const { channel, consensus, clock } = this.#parts;
    await Promise.all(channel.peersWith(SNAPSHOTS_FEATURE).map((peer) => this.#followEpochs(peer)));
    if (!this.#isRunning) return;
    if (!this.#isEnabled) return this.#noteCutOff();
    const { executedIndex, stranded } = consensus.status();
    const isStill = executedIndex === this.#lookedIndex && this.#isBehind;
    this.#lookedIndex = executedIndex;
    const { committee } = this.newest;
    const shared = stranded || isStill || this.#isNew ? await this.#sharedOffer() : undefined;
    if (!this.#isRunning) return;
    this.#stalledSinceMs = shared && isStill ? (this.#stalledSinceMs ?? clock.now()) : undefined;
    this.#noteAvailability(shared !== undefined);
    if (shared === undefined) return;
    const isWanted = this.#isWanted(shared.offer) && !this.#parts.isLogNeeded();
    if (isWanted && (await this.#knowsEpochOf(shared, committee))) await this.#fetch(shared);
    else this.#pauseMs = Math.min(this.#pauseMs, ASK_TIMEOUT_MS);
  }

  /** A peer may have connected, or an epoch may have ended, since the question about epochs. The offers must then be counted again. */
  async #knowsEpochOf({ peers }: SharedOffer, counted: Committee): Promise<boolean> {
    await Promise.all(peers.map((peer) => this.#followEpochs(peer)));
    return this.#isRunning && this.newest.committee.epoch === counted.epoch;
  }

  /** Commit sync is preferred, because it also brings the bodies of records. It works only with members of this node's epoch. */
  #isWanted({ index }: Offer): boolean {
    const { consensus, channel, options, clock } = this.#parts;
    const { executedIndex, stranded } = consensus.status();
    const isCutOff = consensus.authorsOf(channel.peersWith(SNAPSHOTS_FEATURE)).length === 0;
    const isStalled = clock.now() >= (this.#stalledSinceMs ?? Number.POSITIVE_INFINITY) + STALLED_MS;
    return stranded || isCutOff || isStalled || (this.#isNew && index > executedIndex + options.snapshotEvery);
  }

  async #followEpochs(peer: PeerNumber): Promise<void> {
    for (let isNewer = true; isNewer && this.#isRunning;) {
      const request = { kind: 'epochs', epoch: this.newest.committee.epoch } as const;
      isNewer = (await this.#ask(peer, request, (chain) => this.newest.follow(chain))) ?? false;
    }
  }

  /** The newest offer beyond this node's commits that f + 1 stake of the newest committee shares. */
  async #sharedOffer(): Promise<SharedOffer | undefined> {
    const { channel, consensus, checkpoint } = this.#parts;
    const { committee } = this.newest;
    if (committee.epoch < (checkpoint?.epoch ?? 0)) return undefined;
    const connected = channel.peersWith(SNAPSHOTS_FEATURE);
    const entries = consensus.roster().filter(({ number }) => connected.includes(number));
    const asked = committee.validators.flatMap(({ publicKey, stake }): Promise<MemberOffers>[] => {
      const peer = entries.find((entry) => equalBytes(entry.publicKey, publicKey))?.number;
      if (peer === undefined) return [];
      return [this.#ask(peer, { kind: 'offers' }, decodeOffers).then((offers = []) => ({ peer, stake, offers }))];
    });
    const shared = sharedOffer(await Promise.all(asked), committee.validity);
    return shared && this.#isAhead(shared.offer) ? shared : undefined;
  }

  #isAhead({ index }: Offer): boolean {
    return index > this.#parts.consensus.status().commitIndex;
  }

  /** Undefined if the peer's answer does not come, or is wrong. */
  async #ask<Answer>(
    peer: PeerNumber,
    request: SnapshotRequest,
    read: (bytes: Uint8Array) => Answer | Promise<Answer>,
  ): Promise<Answer | undefined> {
    const timeoutMs = Math.max(ASK_TIMEOUT_MS, this.#pauseMs);
    const bytes = await this.#parts.channel.request(peer, SNAPSHOTS_FEATURE, encodeRequest(request), timeoutMs);
    try {
      return bytes && this.#isRunning ? await read(bytes) : undefined;
    } catch (error) {
      if (!isPqError(error)) throw error;
      this.#blame(peer, error);
      return undefined;
    }
  }

  #noteCutOff(): void {
    const { options, log } = this.#parts;
    const wasUnavailable = this.#isUnavailable;
    this.#isUnavailable = this.isCutOff;
    if (wasUnavailable || !this.#isUnavailable) return;
    const setting = options.retain === 'all' ? 'retain: all' : 'snapshotEvery: 0';
    // A home remembers `retain`, so leaving that setting out would change nothing.
    const remedy = options.retain === 'all' ? 'with "retain: 1000000"' : 'without this setting';
    const message = `No member has a key of this validator's epoch any more, so it needs a snapshot. The setting "${setting}" forbids that. Start it once ${remedy}; it then lacks the blocks before the snapshot.`;
    log({ level: 'warn', code: 'HISTORY_PRUNED', message, data: { setting } });
  }

  #noteAvailability(isOffered: boolean): void {
    const { consensus, channel, clock, log } = this.#parts;
    const peers = channel.peersWith(SNAPSHOTS_FEATURE);
    const isLater = this.newest.committee.epoch > consensus.committee.epoch;
    const hasOnlyLaterMembers = isLater && peers.length > 0 && consensus.authorsOf(peers).length === 0;
    const isWaiting = !isOffered && (consensus.status().stranded || hasOnlyLaterMembers);
    this.#strandedSinceMs = isWaiting ? (this.#strandedSinceMs ?? clock.now()) : undefined;
    const wasUnavailable = this.#isUnavailable;
    this.#isUnavailable = clock.now() >= (this.#strandedSinceMs ?? Number.POSITIVE_INFINITY) + UNAVAILABLE_MS;
    if (wasUnavailable || !this.#isUnavailable) return;
    const message =
      'Members with more than a third of the stake must offer the same snapshot, and the connected ones do not: connect this node to more members, and check that they run this release. It keeps asking.';
    log({ level: 'warn', code: 'SNAPSHOT_UNAVAILABLE', message });
  }

  async #fetch({ offer, peers }: SharedOffer): Promise<void> {
    const { channel, log } = this.#parts;
    const download = new Download({ ...this.#parts, verifySignature: this.#verifySignature }, offer, this.#download);
    this.#download = download;
    this.#isFetching = true;
    const stopReports = this.#report(download);
    const sources = new Sources(channel, peers, (peer, error) => this.#blame(peer, error));
    const downloaded = await download.run(sources).finally(stopReports);
    if (this.#isRunning && downloaded === undefined) {
      const message = `The peers did not deliver the snapshot of commit ${offer.index}. This node asks for offers again.`;
      log({ level: 'warn', code: 'SNAPSHOT_NOT_DELIVERED', message, data: { commit: offer.index } });
    }
    if (this.#isRunning && downloaded !== undefined) {
      // Commit sync may have passed the snapshot in the meantime.
      if (this.#isAhead(offer)) this.#installing = this.#install(downloaded);
      await this.#installing;
      this.#installing = undefined;
      this.#download = undefined;
      this.#pauseMs = FIRST_PAUSE_MS;
    }
    this.#isFetching = false;
  }

  async #install(downloaded: Downloaded): Promise<void> {
    const { suspend, resume, log } = this.#parts;
    await suspend();
    await install(this.#parts, downloaded);
    if (!this.#isRunning) return;
    this.#isNew = false;
    resume(downloaded.certificate);
    const { index: commit, epoch } = downloaded.certificate.commits[0]!;
    const message = `The snapshot of commit ${commit} is installed. This node now fetches the commits after it.`;
    log({ level: 'info', code: 'SNAPSHOT_INSTALLED', message, data: { commit, epoch } });
  }

  /** Logs the progress of a download, now and then again and again. Returns the function that ends this. */
  #report(download: Download): () => void {
    const { clock, log } = this.#parts;
    const { index: commit, bytes: totalBytes } = download.offer;
    let cancel: () => void;
    const report = (): void => {
      const { bytes } = download;
      const message = `Fetching the snapshot of commit ${commit} from peers: ${bytes} of ${totalBytes} bytes.`;
      log({ level: 'info', code: 'SNAPSHOT_FETCHING', message, data: { commit, bytes, totalBytes } });
      cancel = clock.after(LOG_EVERY_MS, report);
    };
    report();
    return () => cancel();
  }

  #blame(peer: PeerNumber, { code, message }: PqError): void {
    const { consensus, clock, log } = this.#parts;
    if (clock.now() < (this.#blamedMs.get(peer) ?? Number.NEGATIVE_INFINITY) + LOG_EVERY_MS) return;
    this.#blamedMs.set(peer, clock.now());
    const key = consensus.roster().find(({ number }) => number === peer)?.publicKey;
    const member = this.newest.committee.validators.find(({ publicKey }) => key && equalBytes(publicKey, key));
    const text = `${member ? `Validator ${member.name}` : 'A former member'} gave a wrong answer about snapshots, so others are asked. ${message}`;
    log({ level: 'warn', code: 'SNAPSHOT_WRONG_ANSWER', message: text, data: { peer, reason: code } });
  }
}
