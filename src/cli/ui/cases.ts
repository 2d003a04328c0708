/** The cases of undecided records, for people. */
import { escapeControls } from '../../api/escape.ts';
import type { FindingSource, ReviewCase, ReviewPage } from '../../api/review.ts';
import { harmless, shorten, type Terminal } from './terminal.ts';

/** A longer record is cut in a list. */
const MAX_LISTED_LENGTH = 100;
const SOURCES: Readonly<Record<FindingSource, string>> = {
  VOTE: 'by its first vote',
  MODEL: 'by its slow models',
  PERSON: 'by a person',
  VETO: 'because an approval was rejected',
  DEADLINE: 'because the deadline has passed',
  OVERFLOW: 'because the queue was full',
};

export function showQueue(
  terminal: Terminal,
  { cases, next, open, unanswered, kinds, waitingKinds }: ReviewPage,
): void {
  const say = (line: string): void => terminal.line(harmless(line));
  if (kinds.length + waitingKinds.length === 0) {
    return say(
      'This validator reviews nothing: give it the setting review (docs/reviews.md), or run pq testnet start --review.',
    );
  }
  for (const each of cases) {
    say(each.id);
    say(`  ${nameOf(each)}  ${shorten(JSON.stringify(each.record?.data ?? null), MAX_LISTED_LENGTH)}`);
    say(`  due ${timeOf(each.review.deadlineMs)}, finding: ${findingOf(each)}`);
  }
  say(`Open cases: ${open}. Without a finding of this validator: ${unanswered}.`);
  if (next !== undefined) say(`More follow with --after ${next}`);
  for (const kind of waitingKinds)
    say(`Reviews of ${kind} begin when every member has the setting review and is connected.`);
}

export function showCase(terminal: Terminal, shown: ReviewCase): void {
  const { id, record, votes = [], review } = shown;
  const say = (name: string, text: string): void => terminal.line(`${name.padEnd(9)} ${harmless(text)}`);
  say('case', `${id}  ${review.state}`);
  say('record', `${nameOf(shown)}, undecided since ${timeOf(shown.decidedMs)}`);
  say('data', record === undefined ? 'deleted' : escapeControls(JSON.stringify(record.data)));
  say('votes', votes.map(({ validator, verdict }) => `${validator} ${verdict}`).join(', '));
  if (review.state === 'CLOSED') return say('ruling', 'none: see the other records under its key');
  if (review.state === 'OPEN') {
    say('due', timeOf(review.deadlineMs));
    return say('finding', findingOf(shown));
  }
  const check = review.verified === true ? 'verified' : 'not verified';
  say('ruling', `${review.answer ?? 'deleted'}, ${check}: ${review.ruling}`);
}

function nameOf({ kind, key }: ReviewCase): string {
  return key === undefined ? `${kind}` : `${kind} ${JSON.stringify(key)}`;
}

function findingOf({ finding }: ReviewCase): string {
  if (finding === undefined) return 'none yet';
  return `${finding.answer} ${SOURCES[finding.source]}${finding.by && ` (${finding.by})`}`;
}

function timeOf(ms: number | undefined): string {
  return ms === undefined ? 'unknown' : new Date(ms).toISOString().replace(/\.\d+/, '');
}
