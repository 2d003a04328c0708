// The functions of the DAG that the host calls: the arena, the commit rule and histories.
import { alloc, stage } from './arena';
import {
  INPUT_DIGEST, INPUT_PARENTS, authorsCount, blocksInit, collect, commit, highest, insert, isCommitted, isLive, keepFrom,
  roundOf, size,
} from './dag-blocks';
import { NO_LEADER, SLOT_BYTES, countCertificate, decide, decidedPrefix, ruleInit } from './dag-rule';
import { walkCommit, walkDownTo, walkHas, walkStart } from './dag-walk';
import { QUORUM, quorumInit } from './stake';

/** Negative answers: the handle is not live; decide does not take these slots; there is no memory. */
const BAD_HANDLE: i32 = -1;
const BAD_SLOTS: i32 = -1;
const NO_MEMORY: i32 = -2;
/** TWO_COMMITS − i means that two blocks of slot i would commit. */
const TWO_COMMITS: i32 = -3;

/** i32: address of the answers, which are the slots of decide or the handles of linearize. */
const ANSWERS = memory.data(4, 4);
/** Address of the leaders for decide, u16 each, which the host writes. */
let leaders: usize = 0;

/** Returns room for answers, or 0 without memory. */
function reserve(bytes: u64): usize {
  const region = stage(bytes);
  store<u32>(ANSWERS, <u32>region);
  return region;
}

/** Sets up an empty DAG. The host must have set the stakes and the quorum. Returns 0 or NO_MEMORY. */
export function dagInit(authors: u32, maxBlocks: u32): i32 {
  quorumInit(authors);
  return blocksInit(authors, maxBlocks) ? 0 : NO_MEMORY;
}

/** Selects the commit rule: 2, which is the default, or 3. */
export function dagRules(rules: u32): void {
  ruleInit(rules);
}

export function dagQuorumAddress(): usize {
  return QUORUM;
}

export function dagDigestAddress(): usize {
  return INPUT_DIGEST;
}

export function dagParentsAddress(): usize {
  return INPUT_PARENTS;
}

/** Address of a variable that has the address of the answers. Every call may change the variable. */
export function dagAnswersAddress(): usize {
  return ANSWERS;
}

/** Returns new room for `count` leaders of decide, or 0 without memory. */
export function dagLeaders(count: u32): usize {
  const region = alloc(<u64>count << 1);
  if (region != 0) leaders = region;
  return region;
}

export function dagSize(): u32 {
  return size;
}

export function dagKeepFrom(): u32 {
  return keepFrom;
}

export function dagInsert(round: u32, author: u32, parents: u32): i32 {
  const handle = insert(round, author, parents);
  if (handle >= 0) countCertificate(handle, round, author);
  return handle;
}

/**
 * Decides slots as far up as there are blocks. The host has written their `count` leaders to dagLeaders, `perRound` for each
 * round from `fromRound` on. Slots before `fromOffset` are left alone. Returns the number of the first undecided slot, or a
 * negative code. The answers have the slots before that one.
 */
export function dagDecide(fromRound: u32, fromOffset: u32, count: u32, perRound: u32): i32 {
  if (fromRound < keepFrom || perRound == 0 || fromOffset > perRound) return BAD_SLOTS;
  for (let i: u32 = 0; i < count; i++) {
    const leader = <u32>load<u16>(leaders + (<usize>i << 1));
    if (leader >= authorsCount && leader != NO_LEADER) return BAD_SLOTS;
  }
  if (size == 0 || fromRound > highest) return 0;
  // A division takes as long as everything else for a slot.
  const rounds = min(perRound == 1 ? count : count / perRound, highest - fromRound + 1);
  const slots = rounds * perRound;
  const answers = reserve((<u64>slots + 1) * SLOT_BYTES);
  if (answers == 0) return NO_MEMORY;
  const fatal = decide(answers, leaders, rounds, fromRound, fromOffset, perRound);
  return fatal < 0 ? decidedPrefix(answers, slots, fromOffset) : TWO_COMMITS - fatal;
}

/** Writes the handles to the answers. Returns their number, or a negative code. */
export function dagLinearize(leader: i32, from: u32): i32 {
  if (!isLive(leader)) return BAD_HANDLE;
  const answers = reserve(<u64>size << 2);
  if (answers == 0) return NO_MEMORY;
  walkStart(leader, from, true);
  return walkCommit(answers);
}

export function dagMarkCommitted(handle: i32): i32 {
  if (!isLive(handle)) return BAD_HANDLE;
  commit(handle);
  return 0;
}

/** Returns 1, 0 or BAD_HANDLE. */
export function dagIsCommitted(handle: i32): i32 {
  if (!isLive(handle)) return BAD_HANDLE;
  return isCommitted(handle) ? 1 : 0;
}

/** Returns 1, 0 or BAD_HANDLE. */
export function dagReaches(from: i32, to: i32): i32 {
  if (!isLive(from) || !isLive(to)) return BAD_HANDLE;
  const round = roundOf(to);
  if (round > roundOf(from)) return 0;
  walkStart(from, round, false);
  walkDownTo(round);
  return walkHas(to) ? 1 : 0;
}

export function dagCollect(from: u32): void {
  collect(from);
}
