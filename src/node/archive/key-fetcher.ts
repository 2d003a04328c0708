import { toHex } from '../../common/bytes.ts';
import { DIGEST_BYTES } from '../../protocol/blocks/header.ts';
import { orUndefined } from '../or-undefined.ts';
import type { ApprovedKeys } from './approved-keys.ts';
import type { ArchiveContext } from './context.ts';
import { APPROVED_KEY_BYTES } from './indexes.ts';
import { HOLDING } from './messages.ts';
import { type Answer, type ArchivePeers, matching, stakeOf } from './peers.ts';

const PREFIXES = 2 ** 32;

/** The keys of one answer that this node does not know, in hex. */
interface NewKeys {
  readonly holding: number | undefined;
  readonly keys: readonly string[];
}

/** Restores wanted keys from the application's state, and from peers once the state has forgotten some. */
export class KeyFetcher {
  readonly #context: ArchiveContext;
  readonly #peers: ArchivePeers;
  readonly #keys: ApprovedKeys;
  /** The prefixes that are asked for next, and `Archive.keyLosses` at the start of this search. */
  #search = { first: 0, count: PREFIXES, losses: -1 };
  #hasWarned = false;

  constructor(context: ArchiveContext, peers: ArchivePeers, keys: ApprovedKeys) {
    this.#context = context;
    this.#peers = peers;
    this.#keys = keys;
  }

  /** Throws `ARCHIVE_DAMAGED`. */
  async fetch(): Promise<void> {
    const { archive, jobs } = this.#context;
    const { wanted, indexes } = archive;
    // A start forgets which files are damaged, and the operator should not have to accept the same loss twice.
    for (const run of wanted.acceptsLostKeys ? indexes.approved.runs : []) {
      for (const _ of archive.checkRun(indexes.approved, run)) await jobs.pause();
    }
    const losses = archive.keyLosses;
    if (!wanted.keys.isEmpty && !(await this.#searchAll())) return;
    archive.flushIndexes();
    for (const _ of indexes.approved.dropDamage(new Set(archive.damagedKeys))) await jobs.pause();
    if (archive.keyLosses === losses) archive.keysRestored();
  }

  /** Returns true once all keys are found, or the operator accepts the loss of the rest. */
  async #searchAll(): Promise<boolean> {
    const { archive, jobs } = this.#context;
    const { wanted, keyLosses: losses } = archive;
    const isCutOff = this.#peers.otherStake > 0 && this.#peers.connected().length === 0;
    // Wanted decisions bring their keys with them. Until the state may forget some, nothing is gained by a search.
    const canWait = wanted.decisions.outside(wanted.keys.ranges).length === 0 && (isCutOff || !this.#keys.areGuarded);
    if (canWait && !wanted.acceptsLostKeys) return false;
    if (this.#search.losses !== losses) {
      [this.#search, this.#hasWarned] = [{ first: 0, count: PREFIXES, losses }, false];
      this.#keys.copyState();
      if (!this.#keys.hasForgotten) this.#search.first = PREFIXES;
    }
    const upTo = wanted.keys.ranges.at(-1)!.last;
    while (this.#search.first < PREFIXES && (await this.#ask(upTo))) await jobs.pause();
    return this.#search.first >= PREFIXES || wanted.acceptsLostKeys;
  }

  /** Asks for the next keys. Returns false if the peers do not give them now. */
  async #ask(upTo: number): Promise<boolean> {
    const { archive, log } = this.#context;
    const peers = this.#peers;
    const { first, count } = this.#search;
    const request = { type: 'keys', first, last: Math.min(PREFIXES, first + count) - 1, extra: upTo } as const;
    const decode = (bytes: Uint8Array): NewKeys => this.#newKeysIn(bytes);
    const { result, answers } = await peers.askAll(request, decode, (all) => this.#agreedKeys(all));
    const having = (holding: number): number => stakeOf(answers.filter(({ value }) => value.holding === holding));
    if (result !== undefined) {
      for (const key of result) archive.indexes.approved.add(Buffer.from(key, 'hex'));
      archive.flushFullIndexes();
      this.#search.first += count;
      return true;
    }
    if (having(HOLDING.REFUSED) >= peers.committee.validity && count > 1) {
      this.#search.count /= 2;
      return true;
    }
    if (having(HOLDING.LACKING) === peers.otherStake && !this.#hasWarned) {
      this.#hasWarned = true;
      const message = `This node may lack approved keys up to commit ${upTo}, and no other member can supply them. It approves no record with a new key. If your own records prevent a second use of old keys, stop it and run: pq store give-up --keys`;
      log({ level: 'warn', code: 'ARCHIVE_KEYS_LOST', message, data: { last: upTo } });
    }
    return false;
  }

  #newKeysIn(bytes: Uint8Array): NewKeys {
    const keys = new Set<string>();
    for (let at = 1; at + APPROVED_KEY_BYTES <= bytes.length; at += APPROVED_KEY_BYTES) {
      const key = bytes.subarray(at, at + APPROVED_KEY_BYTES);
      if (!this.#knows(key.subarray(0, DIGEST_BYTES))) keys.add(toHex(key));
    }
    return { holding: bytes[0], keys: [...keys] };
  }

  #knows(keyHash: Uint8Array): boolean {
    return orUndefined(() => this.#keys.winner(keyHash), 'ARCHIVE_DAMAGED') !== undefined;
  }

  /** The keys that at least one honest peer has sent, once these include every key that all honest peers have. */
  #agreedKeys(answers: readonly Answer<NewKeys>[]): readonly string[] | undefined {
    const { validity, quorum } = this.#peers.committee;
    const held = answers.filter(({ value }) => value.holding === HOLDING.HELD);
    const same = matching(held, validity, ({ keys }) => keys.join());
    if (same !== undefined) return same[0]!.value.keys;
    if (stakeOf(held) < quorum) return undefined;
    const stakes = new Map<string, number>();
    for (const { stake, value } of held) for (const key of value.keys) stakes.set(key, (stakes.get(key) ?? 0) + stake);
    return [...stakes].flatMap(([key, stake]) => (stake >= validity ? key : []));
  }
}
