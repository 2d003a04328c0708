import { equalBytes } from '../../common/bytes.ts';
import { decodeOldBlock, HEADER_CONTEXT } from '../../protocol/blocks/block.ts';
import { isStripped } from '../../protocol/blocks/stripped-block.ts';
import type { SignedBlock } from '../../protocol/types.ts';
import * as keys from '../../store/keys.ts';
import { isUnsigned } from '../history/history-server.ts';
import { type CheckedStore, entriesOf } from './checked-store.ts';

export interface BlockCounts {
  /** Signed blocks. */
  readonly signed: number;
  /** Blocks of this validator that are in the log and were not signed. */
  readonly unsigned: number;
  /** Blocks in which the bodies of old records were deleted. */
  readonly stripped: number;
  /** Size of all encodings. */
  readonly bytes: number;
  /** The highest round of the newest epoch that has blocks. */
  readonly lastRound: number;
}

/** Checks digest, place, payload and signature of every block, and that every digest leads to its block. */
export async function checkBlocks(checked: CheckedStore): Promise<BlockCounts> {
  const { kernels, disk, damages } = checked;
  const counts = { signed: 0, unsigned: 0, stripped: 0, bytes: 0, lastRound: 0 };
  for (const [key, value] of entriesOf(disk, keys.BLOCK)) {
    await damages.pause();
    const where = () => `The block at key ${key.toString('hex')}`;
    const block = damages.attempt('BLOCK_DAMAGED', where, () => decodeOldBlock(kernels, value));
    if (block === undefined) continue;
    const unsigned = isUnsigned(block.bytes);
    counts[unsigned ? 'unsigned' : 'signed'] += 1;
    counts.stripped += isStripped(block.bytes) ? 1 : 0;
    counts.bytes += block.bytes.length;
    counts.lastRound = block.ref.round;
    checkPlace(checked, key, block, unsigned);
    if (!unsigned) await checkSignature(checked, block);
  }
  for (const [key, place] of entriesOf(disk, keys.SLOT_OF_DIGEST)) {
    await damages.pause();
    const slot = place.subarray(0, keys.SLOT_BYTES);
    const found = place.length === keys.SLOT_BYTES + 1 && disk.bytes.get(keys.blockKey(slot, key.subarray(1)));
    damages.require(Boolean(found), 'BLOCK_MISSING', () => `The index names block ${hexOf(key)}, which is not there`);
  }
  return counts;
}

function checkPlace(checked: CheckedStore, key: Buffer, { ref, header }: SignedBlock, isUnsigned: boolean): void {
  const { disk, damages } = checked;
  const place = keys.encodeSlot({ epoch: header.epoch, round: ref.round, author: ref.author });
  const isOwn = key.equals(keys.blockKey(place, ref.digest));
  const what = () => `The block at key ${key.toString('hex')} is ${textOf(checked, header.epoch, ref)}`;
  damages.require(isOwn, 'BLOCK_DIGEST', what);
  const known = disk.bytes.get(keys.slotKey(ref.digest));
  const isFound = known !== undefined && equalBytes(known.subarray(0, keys.SLOT_BYTES), place);
  if (!isOwn) return;
  const block = () => textOf(checked, header.epoch, ref);
  damages.require(isFound, 'BLOCK_INDEX', () => `${block()} is not found by its digest`);
  const mark = known?.[keys.SLOT_BYTES];
  if (isFound) damages.require(mark === (isUnsigned ? 1 : 0), 'BLOCK_MARK', () => `${block()} is marked ${mark}`);
}

async function checkSignature(checked: CheckedStore, { header, ref, signature }: SignedBlock): Promise<void> {
  const { committees, damages } = checked;
  const committee = committees[header.epoch];
  const what = textOf(checked, header.epoch, ref);
  if (committee === undefined)
    return damages.add('BLOCK_EPOCH', `${what}: the committee of its epoch is not in the store`);
  const author = committee.validators[ref.author];
  if (author === undefined) return damages.add('BLOCK_AUTHOR', `${what}: there is no such validator`);
  const valid = await checked.verify(author.publicKey, ref.digest, HEADER_CONTEXT, signature);
  damages.require(valid, 'BLOCK_SIGNATURE', () => `${what}: its signature does not verify`);
}

function textOf(
  { committees }: Pick<CheckedStore, 'committees'>,
  epoch: number,
  { round, author, digest }: SignedBlock['ref'],
): string {
  const hex = Buffer.from(digest).toString('hex');
  const name = committees[epoch]?.validators[author]?.name ?? `validator ${author + 1}`;
  return `Block ${hex} of ${name}, epoch ${epoch}, round ${round}`;
}

function hexOf(key: Buffer): string {
  return key.toString('hex', 1);
}
