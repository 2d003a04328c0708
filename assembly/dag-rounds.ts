// The live rounds as a ring: the authors with a block in each round, and their blocks.
// 
// Normally an author has one block in a round, and sets of authors describe it fully. Equivocators have more than one block in a
// round, so their blocks are looked at one by one.
// The sets are updated when a block arrives. A node asks for decisions after every block, and would count the same votes again.
import { alloc } from './arena';
import { setClear } from './author-set';

// Layout of a round, at the address that roundAt returns. The first block of each author follows (i32), valid if AUTHORS has the
// author.
/** u32: the round that is stored here, or NO_ROUND. */
const HELD: usize = 0;
/** u32: number of the walk that REACHED belongs to. */
export const WALK: usize = 4;
/** i32: list of the links from its blocks to rounds before the previous one (see dag-links), or −1. */
export const OLDER: usize = 8;
/** Author sets: with a block here; with more than one; reached by the walk. */
export const AUTHORS: usize = 16;
export const EQUIVOCATORS: usize = 32;
export const REACHED: usize = 48;
/** Author set: authors whose only block here is committed. */
export const DONE: usize = 64;
/** i32: a leader block of this round whose certificates are counted as they arrive, or −1. CERTIFIERS is the set of their authors. */
export const COUNTED: usize = 12;
export const CERTIFIERS: usize = 80;
const FIRST: usize = 96;
const NO_ROUND: u32 = 0xffffffff;

/** The same bound as in src/kernels/twin/block-arena.ts. */
export const ROUND_SPAN_MAX: u32 = 65536;
const FIRST_ROUNDS: u32 = 16;

let ring: usize = 0;
export let ringSize: u32 = 0;
let roundBytes: usize = 0;

@inline
function placeOf(round: u32): usize {
  return ring + <usize>(round & (ringSize - 1)) * roundBytes;
}

/** Address of the round, or 0 when the arena has no block of it. */
@inline
export function roundAt(round: u32): usize {
  const place = placeOf(round);
  return load<u32>(place, HELD) == round ? place : 0;
}

/** Oldest block of an author in the round at `place`, whose AUTHORS must have the author. nextOf leads to the others. */
@inline
export function firstOf(place: usize, author: u32): i32 {
  return load<i32>(place + (<usize>author << 2), FIRST);
}

@inline
export function setFirst(place: usize, author: u32, handle: i32): void {
  store<i32>(place + (<usize>author << 2), handle, FIRST);
}

/** Sets up an empty ring for rounds of `count` authors. Returns false without memory. */
export function roundsInit(count: u32): bool {
  roundBytes = (FIRST + (<usize>count << 2) + 15) & ~15;
  return growRing(FIRST_ROUNDS);
}

/** Returns the address of the round, which is empty if it has no block yet. The ring must be large enough for all live rounds. */
export function openRound(round: u32): usize {
  const place = placeOf(round);
  if (load<u32>(place, HELD) == round) return place;
  assert(load<u32>(place, HELD) == NO_ROUND);
  store<u32>(place, round, HELD);
  store<u32>(place, 0, WALK);
  store<i32>(place, -1, OLDER);
  store<i32>(place, -1, COUNTED);
  setClear(place + AUTHORS);
  setClear(place + EQUIVOCATORS);
  setClear(place + DONE);
  return place;
}

export function closeRound(place: usize): void {
  store<u32>(place, NO_ROUND, HELD);
}

/** Clears the walk number of every round. */
export function forgetRoundWalks(): void {
  for (let i: u32 = 0; i < ringSize; i++) store<u32>(ring + <usize>i * roundBytes, 0, WALK);
}

/**
 * Grows the ring to `to` places, a power of two, and moves the rounds to their new places. Without memory, changes nothing and
 * returns false.
 */
export function growRing(to: u32): bool {
  const moved = alloc(<u64>to * roundBytes);
  if (moved == 0) return false;
  const old = ring;
  const oldSize = ringSize;
  ring = moved;
  ringSize = to;
  for (let i: u32 = 0; i < to; i++) store<u32>(ring + <usize>i * roundBytes, NO_ROUND, HELD);
  for (let i: u32 = 0; i < oldSize; i++) {
    const from = old + <usize>i * roundBytes;
    const round = load<u32>(from, HELD);
    if (round != NO_ROUND) memory.copy(placeOf(round), from, roundBytes);
  }
  return true;
}
