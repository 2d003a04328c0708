/** Holds back the records of a new mask until it is compared with this member's earlier records, and refuses them if it differs. */
import type { Refusal } from '../../client/messages.ts';
import { isPqError } from '../../common/errors.ts';
import type { Cursor } from '../../node/archive/segment.ts';
import type { Feature } from '../../node/feature.ts';
import { type Problem, problemsOf } from '../../node/problem.ts';
import type { Mask } from '../../records/mask.ts';
import type { FeatureHost } from '../host.ts';
import { type Comparison, compareMask, type EarlierRecordsParts } from './earlier-records.ts';

/** The reads of the archive in one turn of the event loop. */
const READS_PER_TURN = 16;
/** The pause while the comparison waits for history or for peers, milliseconds. */
const WAIT_MS = 250;

/** The state of a mask that is not known to fit the member's earlier records. */
export type MaskDoubt = 'unchecked' | Exclude<Comparison, 'equal'>;

/** The doubts that outlast a restart. */
export interface MaskDoubts {
  of(kind: string): MaskDoubt | undefined;
  /** Throws the errors of the disk. */
  settle(kind: string, result: Comparison): void;
}

interface Check {
  state: MaskDoubt | 'equal';
  isStored: boolean;
  cursor?: Cursor;
}

const UNCHECKED: Refusal = {
  code: 'NODE_STARTING',
  message:
    "This validator has yet to compare its new mask with its member's earlier records: see pq status, and try again here.",
};

export function changedText(kind: string, state: 'different' | 'deleted'): string {
  const finding =
    state === 'different'
      ? 'with another secret or setting'
      : 'whose content is deleted, so its new mask cannot be compared with them';
  const advice =
    state === 'different'
      ? 'Keep your earlier backups. Restore the secret and the setting, or agree on a new kind.'
      : 'If secret and setting are surely the earlier ones, remove the kind under doubts in masks.json, and reload. Otherwise agree on a new kind.';
  return `This member has sent records of ${kind} ${finding}. A payment could be approved twice, so it takes no more of them. ${advice}`;
}

export class MaskGuard implements Feature {
  readonly #core: FeatureHost;
  readonly #rulings: () => EarlierRecordsParts['rulings'];
  /** A reload makes new masks, so their doubts are read again. */
  readonly #checks = new WeakMap<Mask, Check>();
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(core: FeatureHost, rulings: () => EarlierRecordsParts['rulings']) {
    this.#core = core;
    this.#rulings = rulings;
  }

  /** The refusal of a client's new record. */
  refusalOf(mask: Mask): Refusal | undefined {
    const check = this.#checkOf(mask);
    if (check.state === 'unchecked' && check.cursor === undefined) this.#look();
    if (check.state === 'equal') return undefined;
    return check.state === 'unchecked'
      ? UNCHECKED
      : { code: 'MASK_CHANGED', message: changedText(mask.kind, check.state) };
  }

  problems(): Problem[] {
    const messages = this.#masks.flatMap((mask) => {
      const { state } = this.#checkOf(mask);
      return state === 'equal' || state === 'unchecked' ? [] : changedText(mask.kind, state);
    });
    return problemsOf({ code: 'MASK_CHANGED', level: 'error', about: 'home' }, messages);
  }

  recovered(): void {
    this.#lookAfter(0);
  }

  onPolicy(): void {
    this.#lookAfter(0);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  get #masks(): Mask[] {
    const { agent, maskDoubts } = this.#core.parts;
    return maskDoubts ? [...agent.readers.policy.schemas.values()].flatMap(({ mask }) => mask ?? []) : [];
  }

  #checkOf(mask: Mask): Check {
    if (!this.#checks.has(mask)) {
      const state = this.#core.parts.maskDoubts?.of(mask.kind) ?? 'equal';
      this.#checks.set(mask, { state, isStored: state !== 'unchecked' });
      if (state === 'unchecked') this.#lookAfter(0);
    }
    return this.#checks.get(mask)!;
  }

  #lookAfter(delayMs: number): void {
    this.#cancel?.();
    if (!this.#isStopped && this.#masks.length > 0)
      this.#cancel = this.#core.parts.clock.after(delayMs, () => this.#look());
  }

  #look(): void {
    const open = this.#masks.filter((mask) => !this.#checkOf(mask).isStored);
    const delays = open.map((mask) => this.#advance(mask, this.#checkOf(mask)));
    if (open.length > 0) this.#lookAfter(Math.min(...delays));
  }

  /** Returns the milliseconds until the next look. */
  #advance(mask: Mask, check: Check): number {
    const { archivist, consensus, isSigning, parts } = this.#core;
    const sources = { archive: archivist.reader, rulings: this.#rulings() };
    // A validator with new keys signs only when it has passed all commits of the old ones. The copy of a backup never signs.
    if (!isSigning || !sources.archive.isSettled) return WAIT_MS;
    const member = consensus.committee.validators[consensus.self!]!.name;
    try {
      for (let reads = 0; check.state === 'unchecked'; reads++) {
        if (reads === READS_PER_TURN) return 0;
        const result = compareMask(sources, mask, member, check.cursor);
        if (typeof result === 'string') check.state = result;
        else check.cursor = result;
      }
    } catch (error) {
      // The archive reports its own damage, and restores it.
      if (isPqError(error)) return WAIT_MS;
      throw error;
    }
    // A home with an old data/ learns only from its peers that it must not sign.
    if (check.state === 'equal' && this.#core.mayLackCommits) return WAIT_MS;
    check.isStored = true;
    if (check.state !== 'equal')
      parts.log({ level: 'error', code: 'MASK_CHANGED', message: changedText(mask.kind, check.state) });
    try {
      parts.maskDoubts!.settle(mask.kind, check.state);
    } catch (error) {
      this.#core.warn('MASK_FILE', 'Cannot write masks.json, so the next start compares the mask again', error);
    }
    return WAIT_MS;
  }
}
