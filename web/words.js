// The texts for figures, verdicts and decisions, the same everywhere on the page.

export const DECISIONS = {
  A: ['✓', 'Approved'],
  R: ['✕', 'Rejected'],
  C: ['⇄', 'Conflict'],
  E: ['–', 'Expired'],
};
/** The names of the decisions in the API. */
export const DECISION_NAMES = { A: 'APPROVED', R: 'REJECTED', C: 'CONFLICT', E: 'EXPIRED' };
export const DECISION_COLOURS = { A: 'approve', R: 'reject', C: 'conflict', E: 'expired' };
export const VERDICTS = { A: ['✓', 'approve'], R: ['✕', 'reject'], '-': ['–', 'unsure'] };
export const REASONS = {
  QUORUM: 'enough validators agree',
  POOLED: 'the pooled score of all votes decided',
  SPLIT: 'the members disagree or are unsure, and neither side has enough votes',
  TIMEOUT: 'it expired, because there was no quorum in time',
  CLAIMED: 'another proposal was first, and only one of them can hold',
  MALFORMED: 'it makes no sense to the application',
  EPOCH: 'the committee changed',
};
const NUMBERS = ['No', 'One', 'Two', 'Three', 'Four', 'Five', 'Six', 'Seven', 'Eight', 'Nine', 'Ten'];

export const numberWord = (number) => NUMBERS[number] ?? String(number);
/** @param {string} text */
export const capitalised = (text) => text.replace(/^./, (first) => first.toUpperCase());
export const percent = (share) => `${Math.round(100 * share)} %`;
export const listed = (names) =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;

export function duration(ms) {
  if (ms === null || ms === undefined) return '–';
  return ms < 995 ? `${Math.round(ms)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

const TRANSFER = /^transfer (\d+) → (\w+)(?: from (.+))?$/;

/** Describes a proposal in a few words. */
export function sentence(summary) {
  const [, amount, to, origin] = TRANSFER.exec(summary) ?? [];
  if (amount === undefined) return capitalised(summary);
  return `Pay ${amount} to ${to}${origin === undefined ? '' : `, asked for by ${origin}`}`;
}

/** The part of the description that differs between proposals of one kind. */
export const shortSentence = (summary) => TRANSFER.exec(summary)?.[3] ?? sentence(summary);
