// The commit rule with waves of 3 rounds (Mysticeti, arXiv 2310.14821 §3). A block of round R + 1 votes for a leader block L of
// round R by linking it. A block of round R + 2 certifies L if its parents include a quorum of such votes. Votes are counted by
// author, never by block.
// Rules 3 also commit L at once if all authors vote for it. A block of round R + 2 favours L if at most f of its parents of round
// R + 1 do not vote for L. The indirect rule commits a block that all of the anchor's history favours, and a skip must rule that out.
// docs/protocol.md, section 4, specifies the rule and its edge cases.
import { SET_BYTES, setAdd, setClear, setHas, setHigh, setLow } from './author-set';
import { authorOf, authorsCount, nextOf, parentOf, strongOf, supportOf } from './dag-blocks';
import { AUTHORS, CERTIFIERS, COUNTED, EQUIVOCATORS, firstOf, roundAt } from './dag-rounds';
import { walkDownTo, walkHas, walkStart } from './dag-walk';
import { isAtMostFaulty, isEverybody, isQuorum, stakeOverQuorum, weighsMore } from './stake';

// A slot in the results of decide has 16 bytes: status u8 and direct u8 in a u32, block i32, anchor u32.
const STATUS: usize = 0;
const DIRECT: usize = 1;
const COMMITTED_BLOCK: usize = 4;
/** The first slot from this one on that is not skipped. The indirect rule looks only at that slot. */
const ANCHOR: usize = 8;
export const SLOT_BYTES: usize = 16;

// Values of STATUS, known to src/kernels/wasm/dag.ts.
const UNDECIDED: u8 = 0;
const COMMIT: u8 = 1;
const SKIP: u8 = 2;
const ABSENT: u8 = 3;

export const NO_LEADER: u32 = 0xffff;

// Results for one slot when there is no committed block. They are below any handle.
const NOT_YET: i32 = -1;
const SKIPPED: i32 = -2;
const TWO: i32 = -3;

/** Block whose history the walk holds during one decide; −1 if there is none yet. */
let walked: i32 = -1;
let isRules3: bool = false;
/** Author set for intermediate results. */
const WITNESSES = memory.data(<i32>SET_BYTES, 16);

export function ruleInit(rules: u32): void {
  isRules3 = rules == 3;
}

@inline
function isQuorumSet(set: usize): bool {
  return isQuorum(setLow(set), setHigh(set));
}

/**
 * Decides the slots of `roundCount` rounds from `fromRound` on, `perRound` in each. Their leaders (u16) are at `leaders`. Writes
 * the results to `slots`, which needs room for one more. Leaves the slots before `fromOffset` alone. Returns −1, or the slot
 * where two blocks would commit.
 */
export function decide(
  slots: usize,
  leaders: usize,
  roundCount: u32,
  fromRound: u32,
  fromOffset: u32,
  perRound: u32,
): i32 {
  walked = -1;
  const count = roundCount * perRound;
  // An anchor past the end means that there is none, so the slot stays undecided.
  store<u32>(slots + <usize>count * SLOT_BYTES, count, ANCHOR);
  let offset: u32 = 0;
  let rounds = roundCount;
  let place: usize = roundAt(fromRound + rounds);
  let voters: usize = roundAt(fromRound + rounds + 1);
  let certifiers: usize = 0;
  for (let i = count; i > fromOffset; ) {
    const index = --i;
    if (offset == 0) {
      offset = perRound;
      rounds--;
      certifiers = voters;
      voters = place;
      place = roundAt(fromRound + rounds);
    }
    offset--;
    const slot = slots + <usize>index * SLOT_BYTES;
    const following = load<u32>(slot + SLOT_BYTES, ANCHOR);
    const author = <u32>load<u16>(leaders + (<usize>index << 1));
    store<u32>(slot, 0, STATUS);
    store<i32>(slot, -1, COMMITTED_BLOCK);
    if (author == NO_LEADER) {
      store<u8>(slot, ABSENT, STATUS);
      store<u32>(slot, following, ANCHOR);
      continue;
    }
    const first = place != 0 && setHas(place + AUTHORS, author) ? firstOf(place, author) : -1;
    let block = decideDirectly(first, place, voters, certifiers);
    if (block == NOT_YET) {
      const higher = (rounds + 3) * perRound;
      if (higher < count) {
        const anchor = slots + <usize>load<u32>(slots + <usize>higher * SLOT_BYTES, ANCHOR) * SLOT_BYTES;
        if (anchor < slots + <usize>count * SLOT_BYTES && load<u8>(anchor, STATUS) == COMMIT) {
          block = decideBy(load<i32>(anchor, COMMITTED_BLOCK), fromRound + rounds, first, voters, certifiers);
        }
      }
    } else {
      store<u8>(slot, 1, DIRECT);
    }
    if (block == TWO) return index;
    if (block >= 0) store<i32>(slot, block, COMMITTED_BLOCK);
    store<u8>(slot, block == NOT_YET ? UNDECIDED : block == SKIPPED ? SKIP : COMMIT, STATUS);
    store<u32>(slot, block == SKIPPED ? following : index, ANCHOR);
  }
  return -1;
}

/** Index of the first undecided slot from `from` on, or `count` if there is none. */
export function decidedPrefix(slots: usize, count: u32, from: u32): u32 {
  let slot = from;
  while (slot < count && load<u8>(slots + <usize>slot * SLOT_BYTES, STATUS) != UNDECIDED) slot++;
  return slot;
}

// In the functions below, `place`, `voters` and `certifiers` are the rounds R, R + 1 and R + 2 of a slot, or 0 when the arena has
// no block of that round. `first` is the first block of the slot, or −1.

/** Applies the direct rule. Returns the committed block, SKIPPED, NOT_YET or TWO. */
@inline
function decideDirectly(first: i32, place: usize, voters: usize, certifiers: usize): i32 {
  if (isRules3) return decideDirectly3(first, voters, certifiers);
  if (first >= 0 && load<i32>(place, COUNTED) < 0) startCounting(place, first, voters, certifiers);
  if (voters == 0 || !isQuorumSet(voters + AUTHORS)) return NOT_YET;
  // If two blocks of a slot are certified, the votes for one also count against the other, which looks like a skip. So check for
  // this case first.
  if (first >= 0 && nextOf(first) >= 0 && findCertified(first, place, voters, certifiers) == TWO) return TWO;
  let block = first;
  while (block >= 0 && isBlamed(block, voters)) block = nextOf(block);
  return block < 0 ? SKIPPED : findCertified(first, place, voters, certifiers);
}

/**
 * Returns the block of a slot that a quorum of authors certifies, or NOT_YET or TWO. Certificates that arrive later are counted
 * for the last block looked at. That is the only block if the round has one leader and no equivocator.
 */
function findCertified(first: i32, place: usize, voters: usize, certifiers: usize): i32 {
  if (certifiers == 0 || !isQuorumSet(certifiers + AUTHORS)) return NOT_YET;
  let found: i32 = NOT_YET;
  for (let block = first; block >= 0; block = nextOf(block)) {
    if (load<i32>(place, COUNTED) != block) startCounting(place, block, voters, certifiers);
    if (!isQuorumSet(place + CERTIFIERS)) continue;
    if (found != NOT_YET) return TWO;
    found = block;
  }
  return found;
}

/** Applies the indirect rule with `anchor`, the committed block of a higher slot. Returns a committed block, SKIPPED or TWO. */
function decideBy(anchor: i32, round: u32, first: i32, voters: usize, certifiers: usize): i32 {
  if (walked != anchor) {
    walkStart(anchor, 0, false);
    walked = anchor;
  }
  walkDownTo(round + 2);
  let found: i32 = SKIPPED;
  if (voters == 0 || certifiers == 0) return found;
  for (let block = first; block >= 0; block = nextOf(block)) {
    const isCommitted =
      isCertifiedInHistory(block, voters, certifiers) || (isRules3 && isFavouredInHistory(block, voters, certifiers));
    if (!isCommitted) continue;
    if (found != SKIPPED) return TWO;
    found = block;
  }
  return found;
}

/** True when a quorum of authors has a block in the next round that does not link `leader`. */
function isBlamed(leader: i32, voters: usize): bool {
  return isQuorum(
    blame(leader, voters, setLow(voters + AUTHORS), setLow(voters + EQUIVOCATORS), 0),
    blame(leader, voters, setHigh(voters + AUTHORS), setHigh(voters + EQUIVOCATORS), 64),
  );
}

/** Authors, of the 64 from `base` on, that have a block which does not link `leader`. */
@inline
function blame(leader: i32, voters: usize, authors: u64, equivocators: u64, base: u32): u64 {
  const support = load<u64>(supportOf(leader) + <usize>(base >> 3));
  let blaming = authors & ~support;
  // An equivocator may link the leader in one block and not in another. Then its stake counts on both sides.
  for (let bits = support & equivocators; bits != 0; bits &= bits - 1) {
    for (let block = firstOf(voters, base + <u32>ctz(bits)); block >= 0; block = nextOf(block)) {
      if (!isVote(block, leader)) blaming |= bits & (0 - bits);
    }
  }
  return blaming;
}

/** True when `block`, of the round after `leader`, has `leader` among its parents. */
function isVote(block: i32, leader: i32): bool {
  const author = authorOf(leader);
  return setHas(strongOf(block), author) && parentOf(block, author) == leader;
}

/** Set by takeVotes: the votes for the current leader, those of them by equivocators, and the stake of the votes above a quorum. */
let votesLow: u64 = 0;
let votesHigh: u64 = 0;
let doubtsLow: u64 = 0;
let doubtsHigh: u64 = 0;
let spare: u64 = 0;

/** Loads the votes for a leader. Returns false when they are less than a quorum, so that nothing can certify the leader. */
function takeVotes(leader: i32, voters: usize): bool {
  votesLow = setLow(supportOf(leader));
  votesHigh = setHigh(supportOf(leader));
  if (!isQuorum(votesLow, votesHigh)) return false;
  doubtsLow = votesLow & setLow(voters + EQUIVOCATORS);
  doubtsHigh = votesHigh & setHigh(voters + EQUIVOCATORS);
  spare = stakeOverQuorum(votesLow, votesHigh);
  return true;
}

/**
 * True when the parents of `block`, two rounds above the current leader, include a quorum of votes for it. That is so when the
 * missing votes have no more stake than `spare`. Usually few votes are missing.
 */
@inline
function isCertificate(block: i32, leader: i32): bool {
  const low = setLow(strongOf(block));
  const high = setHigh(strongOf(block));
  let lackLow = votesLow & ~low;
  let lackHigh = votesHigh & ~high;
  if (((doubtsLow & low) | (doubtsHigh & high)) != 0) {
    lackLow |= falseVotes(block, leader, doubtsLow & low, 0);
    lackHigh |= falseVotes(block, leader, doubtsHigh & high, 64);
  }
  return !weighsMore(lackLow, lackHigh, spare);
}

/** Returns the equivocators in `suspects` whose parent of `block` does not vote for `leader`. */
function falseVotes(block: i32, leader: i32, suspects: u64, base: u32): u64 {
  let guilty: u64 = 0;
  for (let bits = suspects; bits != 0; bits &= bits - 1) {
    if (!isVote(parentOf(block, base + <u32>ctz(bits)), leader)) guilty |= bits & (0 - bits);
  }
  return guilty;
}

/** If a new block certifies the leader block that is counted two rounds below, adds its author to the certifiers. */
export function countCertificate(block: i32, round: u32, author: u32): void {
  if (round < 2) return;
  const place = roundAt(round - 2);
  if (place == 0) return;
  const leader = load<i32>(place, COUNTED);
  if (leader < 0 || !takeVotes(leader, roundAt(round - 1))) return;
  // All parents are inserted before a block, so a later block cannot turn it into a certificate.
  if (isCertificate(block, leader)) setAdd(place + CERTIFIERS, author);
}

/** Counts the existing certificates for `leader`, of the round at `place`. countCertificate adds the later ones. */
function startCounting(place: usize, leader: i32, voters: usize, certifiers: usize): void {
  store<i32>(place, leader, COUNTED);
  setClear(place + CERTIFIERS);
  if (certifiers == 0 || !takeVotes(leader, voters)) return;
  for (let half: u32 = 0; half < 2; half++) {
    for (let bits = load<u64>(certifiers + (<usize>half << 3), AUTHORS); bits != 0; bits &= bits - 1) {
      const author = (half << 6) + <u32>ctz(bits);
      let block = firstOf(certifiers, author);
      while (block >= 0 && !isCertificate(block, leader)) block = nextOf(block);
      if (block >= 0) setAdd(place + CERTIFIERS, author);
    }
  }
}

/** True when the walked history has a certificate for `leader`. */
function isCertifiedInHistory(leader: i32, voters: usize, certifiers: usize): bool {
  if (!takeVotes(leader, voters)) return false;
  for (let half: u32 = 0; half < 2; half++) {
    for (let bits = load<u64>(certifiers + (<usize>half << 3), AUTHORS); bits != 0; bits &= bits - 1) {
      const author = (half << 6) + <u32>ctz(bits);
      for (let block = firstOf(certifiers, author); block >= 0; block = nextOf(block)) {
        if (walkHas(block) && isCertificate(block, leader)) return true;
      }
    }
  }
  return false;
}

// The rest is used by rules 3 only. A round has a slot for each author there, so counting for one leader block does not pay.

/** Applies the direct rule of rules 3. Returns the committed block, SKIPPED, NOT_YET or TWO. */
function decideDirectly3(first: i32, voters: usize, certifiers: usize): i32 {
  if (voters == 0 || !isQuorumSet(voters + AUTHORS)) return NOT_YET;
  const hasCertifiers = certifiers != 0 && isQuorumSet(certifiers + AUTHORS);
  let found: i32 = NOT_YET;
  for (let block = first; block >= 0; block = nextOf(block)) {
    const isLinkedByAll = isEverybody(setLow(supportOf(block)), setHigh(supportOf(block)));
    if (!isLinkedByAll && !(hasCertifiers && isCertifiedByQuorum(block, voters, certifiers))) continue;
    if (found != NOT_YET) return TWO;
    found = block;
  }
  if (found != NOT_YET || !hasCertifiers) return found;
  for (let block = first; block >= 0; block = nextOf(block)) if (!isBlamed(block, voters)) return NOT_YET;
  return isUnfavouredByQuorum(first, voters, certifiers) ? SKIPPED : NOT_YET;
}

/** True when a quorum of authors has a certificate for `leader`. */
function isCertifiedByQuorum(leader: i32, voters: usize, certifiers: usize): bool {
  if (!takeVotes(leader, voters)) return false;
  setClear(WITNESSES);
  for (let block = firstInRound(certifiers, 0); block >= 0; block = nextInRound(certifiers, block)) {
    if (isCertificate(block, leader)) setAdd(WITNESSES, authorOf(block));
  }
  return isQuorumSet(WITNESSES);
}

/** True when a quorum of authors has a block that favours no block of the slot. */
function isUnfavouredByQuorum(first: i32, voters: usize, certifiers: usize): bool {
  setClear(WITNESSES);
  for (let block = firstInRound(certifiers, 0); block >= 0; block = nextInRound(certifiers, block)) {
    let leader = first;
    while (leader >= 0 && !favours(block, leader, voters)) leader = nextOf(leader);
    if (leader < 0) setAdd(WITNESSES, authorOf(block));
  }
  return isQuorumSet(WITNESSES);
}

/** True when the walked history has blocks two rounds above `leader`, and all of them favour it. */
function isFavouredInHistory(leader: i32, voters: usize, certifiers: usize): bool {
  let isFavoured = false;
  for (let block = firstInRound(certifiers, 0); block >= 0; block = nextInRound(certifiers, block)) {
    if (!walkHas(block)) continue;
    if (!favours(block, leader, voters)) return false;
    isFavoured = true;
  }
  return isFavoured;
}

/** True when `block`, two rounds above `leader`, has a quorum of parents, and at most f of them do not vote for `leader`. */
function favours(block: i32, leader: i32, voters: usize): bool {
  const low = setLow(strongOf(block));
  const high = setHigh(strongOf(block));
  const forLow = low & setLow(supportOf(leader));
  const forHigh = high & setHigh(supportOf(leader));
  const againstLow = (low ^ forLow) | falseVotes(block, leader, forLow & setLow(voters + EQUIVOCATORS), 0);
  const againstHigh = (high ^ forHigh) | falseVotes(block, leader, forHigh & setHigh(voters + EQUIVOCATORS), 64);
  return isQuorum(low, high) && isAtMostFaulty(againstLow, againstHigh);
}

/** The first block of the round at `place` whose author is `from` or a later one, or −1. */
function firstInRound(place: usize, from: u32): i32 {
  for (let author = from; author < authorsCount; author++) {
    if (setHas(place + AUTHORS, author)) return firstOf(place, author);
  }
  return -1;
}

/** The block after `block` in the round at `place`, or −1. */
@inline
function nextInRound(place: usize, block: i32): i32 {
  return nextOf(block) >= 0 ? nextOf(block) : firstInRound(place, authorOf(block) + 1);
}
