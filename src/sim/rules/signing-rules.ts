import { equalBytes, fromHex, toHex } from '../../common/bytes.ts';
import type { ConsensusEvent } from '../../consensus/events.ts';
import { decodeBlock } from '../../protocol/blocks/block.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';
import type { Invariants } from './invariants.ts';

/** The number of the specification. It is not imported from the consensus, so that a mistake there shows. */
const GC_DEPTH = 60;

/** The signatures of a validator so far, and its position. */
interface Signer {
  /** Digest by epoch and round. */
  readonly signed: Map<string, string>;
  epoch: number;
  round: number;
  /** True after a start or a commit sync: the validator may skip rounds once. */
  mayJump: boolean;
  /** The last start found a record of this round. Its block is signed again, and was made before the start. */
  foundRound: number;
  /** Round of the leader that it committed last. */
  leaderRound: number;
}

/**
 * Rules for every signature of an honest validator. It never signs two blocks of one round, whatever data it has lost. Before it signs, the
 * block, its whole history and the record that names it are durable. It skips rounds only once after a start or a sync, or when its last
 * block has fallen below gcRound.
 */
export class SigningRules {
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  readonly #signers = new Map<number, Signer>();

  constructor(world: SimWorld, invariants: Invariants) {
    this.#world = world;
    this.#invariants = invariants;
  }

  observed(validator: number, event: ConsensusEvent): void {
    const signer = this.#signer(validator);
    if (event.type === 'synced') signer.mayJump = true;
    if (event.type === 'epoch') signer.leaderRound = 0;
    if (event.type === 'committed') signer.leaderRound = event.blocks.at(-1)?.ref.round ?? 0;
  }

  started({ index, disk }: Pick<SimValidator, 'index' | 'disk'>): void {
    const signer = this.#signer(index);
    signer.mayJump = true;
    signer.foundRound = disk.loggedRecord()?.round ?? 0;
  }

  /** After a disk was restored, nobody can know a lost block that no honest validator holds. Its round may be signed again. */
  forgetUnseen(index: number, isHeld: (digest: Uint8Array) => boolean): void {
    const { signed } = this.#signer(index);
    for (const [place, digest] of signed) if (!isHeld(fromHex(digest))) signed.delete(place);
  }

  /** Call it before a validator signs this digest. */
  async signing({ index, disk }: Pick<SimValidator, 'index' | 'disk'>, digest: Uint8Array): Promise<void> {
    const record = disk.durableRecord();
    if (!record || !equalBytes(record.digest, digest)) {
      return this.#invariants.fail('SIM_SIGNED_BEFORE_RECORD', { index });
    }
    this.#checkRound(index, record.epoch, record.round, digest);
    const file = await disk.durableRecordFile();
    // If the log were lost now, the validator would leave out the round in the file and the next one. So the file may be one round behind.
    if (!file || file.epoch !== record.epoch || record.round > file.round + 1) {
      this.#invariants.fail('SIM_RECORD_FILE_BEHIND', { index, round: record.round, file: file?.round });
    }
    const bytes = disk.durableBlock(digest);
    if (!bytes) return this.#invariants.fail('SIM_SIGNED_BEFORE_BLOCK', { index, round: record.round });
    for (const parent of decodeBlock(this.#world.kernels, bytes).header.parents) {
      const isThere = parent.round === 0 || disk.durableBlock(parent.digest) !== undefined;
      if (!isThere && !this.#mayBeRemoved(index, parent.round)) {
        this.#invariants.fail('SIM_SIGNED_BEFORE_HISTORY', { index, round: record.round, parent: parent.round });
      }
    }
  }

  /** True if a parent may have been removed with old history. An example is the validator's own last block before a long pause. */
  #mayBeRemoved(index: number, round: number): boolean {
    return this.#world.settings.history.retain !== 'all' && round <= this.#signer(index).leaderRound - GC_DEPTH;
  }

  #checkRound(index: number, epoch: number, round: number, digest: Uint8Array): void {
    const signer = this.#signer(index);
    const place = `${epoch}/${round}`;
    const before = signer.signed.get(place) ?? toHex(digest);
    if (before !== toHex(digest)) this.#invariants.fail('SIM_DOUBLE_SIGNATURE', { index, epoch, round });
    signer.signed.set(place, before);
    if (epoch <= this.#invariants.recoveredEpoch) this.#invariants.fail('SIM_SIGNED_AFTER_RECOVERY', { index, epoch });
    const last = epoch === signer.epoch ? signer.round : 0;
    const isLeftBehind = signer.leaderRound > GC_DEPTH && last <= signer.leaderRound - GC_DEPTH;
    if (round > last + 1 && !signer.mayJump && !isLeftBehind) {
      this.#invariants.fail('SIM_ROUND_SKIPPED', { index, epoch, last, round });
    }
    if (round > last + 1 && round !== signer.foundRound) signer.mayJump = false;
    signer.epoch = epoch;
    signer.round = round;
  }

  #signer(validator: number): Signer {
    const known = this.#signers.get(validator);
    if (known) return known;
    const fresh = { signed: new Map(), epoch: 0, round: 0, mayJump: false, foundRound: 0, leaderRound: 0 };
    this.#signers.set(validator, fresh);
    return fresh;
  }
}
