// The story of one proposal, from its block to its certificate, for the graph in slow motion.

import { REASONS } from '../words.js';
import { has } from './network.js';

/** How long each of the five phases is shown, in milliseconds. */
export const SHOWN_MS = [1100, 2300, 1500, 1500, 1900];
export const TOTAL_MS = SHOWN_MS.reduce((a, b) => a + b, 0);
/** With more columns, nobody could read the graph. */
const MAX_COLUMNS = 16;

/** Returns null if the proposal is not final, or if the page has deleted its blocks. */
export function tell(network, proposal) {
  const { decision, certificate, round, author, votes } = proposal;
  const own = network.blocks.get(round)?.find((block) => block.author === author);
  if (!own || !decision || !certificate) return null;
  const beginMs = own.ms;
  const counted = votes.filter((vote) => vote && vote.ms <= decision.ms).sort((a, b) => a.ms - b.ms);
  const agreedMs = Math.min(agreementMs(network, decision, counted), decision.ms - 2);
  const ends = [beginMs, Math.max(beginMs + 1, agreedMs), decision.ms - 1, decision.ms];
  ends.push(Math.max(certificate.ms, decision.ms + 1));
  const blocks = [];
  let last = round + 2;
  for (let next = round - 1; next <= round + MAX_COLUMNS; next++) {
    const there = (network.blocks.get(next) ?? []).filter((block) => block.ms <= ends[4]);
    blocks.push(...there);
    if (there.length > 0) last = Math.max(last, next);
  }
  if (last - round + 2 > MAX_COLUMNS) return null;
  const leader = [...network.leaders.values()].find(({ index }) => index === decision.index) ?? null;
  const steps = stepsOf(network, proposal, counted, [counted[0]?.ms ?? beginMs, ends[1], decision.ms, certificate.ms]);
  return { proposal, beginMs, ends, blocks, first: round - 1, last, leader, steps };
}

/** The time when enough votes had arrived for the decision. */
function agreementMs({ hello, faulty }, decision, votes) {
  const side = decision.decision === 'R' ? 'R' : 'A';
  const needed = side === 'R' ? faulty + 1 : hello.requiredVotes;
  let stake = 0;
  for (const { voter, verdict, ms } of votes) {
    if (verdict === side) stake += hello.validators[voter].stake;
    if (stake >= needed) return ms;
  }
  return decision.ms;
}

function stepsOf(network, { author, decision, certificate, ms }, votes, [votedMs, agreedMs, orderedMs, finalMs]) {
  const count = (verdict) => votes.filter((vote) => vote.verdict === verdict).length;
  const { hello, faulty } = network;
  const outcome = {
    A: `${count('A')} approve, ${network.amount(hello.requiredVotes)} needed`,
    R: `${count('R')} reject, ${network.amount(faulty + 1)} needed`,
    C: `${count('A')} approve, but it has a rival`,
    E: REASONS[decision.reason],
  }[decision.decision];
  const signers = network.names.filter((_, i) => has(certificate.signers, i)).length;
  return [
    ['Photon', 0, `${network.names[author]} puts it into a signed block`],
    ['Wave', votedMs - ms, "each validator's own model judges it"],
    ['Focus', agreedMs - ms, outcome],
    ['Prism', orderedMs - ms, decision.decision === 'C' ? REASONS.CLAIMED : 'all validators put it in the same order'],
    ['Horizon', finalMs - ms, signers === 1 ? 'one signature makes it final' : `${signers} signatures make it final`],
  ];
}

/** The real time (ms) of a story after `shownMs` of its showing, the phase, and how much of the phase has passed. */
export function moment(story, shownMs) {
  let left = Math.max(0, shownMs);
  let from = story.beginMs - 12;
  for (let phase = 0; phase < 5; phase++) {
    if (left < SHOWN_MS[phase]) {
      const part = left / SHOWN_MS[phase];
      return { ms: from + (story.ends[phase] - from) * Math.min(1, part * 1.35), phase, part };
    }
    left -= SHOWN_MS[phase];
    from = story.ends[phase];
  }
  return { ms: story.ends[4], phase: 4, part: 1 };
}
