/** The cases of undecided records, for people. */
import { isMaskedKind, needsMask, withoutBox } from '../../app/masked-format.ts';
import type { CaseCause, FindingSource, GivenFinding, ReviewCase, ReviewPage } from '../../client/review.ts';
import { harmless, shorten } from '../../common/format.ts';
import { answerLines, timeOf } from './answer.ts';
import { recordLine } from './record.ts';
import type { Terminal } from './terminal.ts';

/** A longer record is cut in a list. */
const MAX_LISTED_LENGTH = 100;
const SOURCES: Readonly<Record<FindingSource, string>> = {
  VOTE: 'by its voting models or rules',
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
    return terminal.advice(
      'This validator reviews nothing: give it the setting review (docs/reviews.md), or run pq testnet start --review.',
    );
  }
  for (const each of cases) {
    say(each.id);
    say(`  ${nameOf(each)}  ${shorten(dataOf(each), MAX_LISTED_LENGTH)}`);
    for (const cause of each.causes ?? []) say(`  ${causeText(cause)}`);
    say(
      `  due ${timeOf(each.review.deadlineMs)}, ${each.sender ? `sent by ${each.sender}, ` : ''}finding: ${findingOf(each)}`,
    );
    if (each.review.earlier !== undefined)
      say(`  reconsidered: the ruling ${each.review.earlier} has rejected it before`);
  }
  say(`Open cases: ${open}. Without a finding of this validator: ${unanswered}.`);
  if (next !== undefined) say(`More follow with --after ${next}`);
  for (const kind of waitingKinds)
    say(`Reviews of ${kind} begin when every member has the setting review and is connected.`);
}

export function showCase(terminal: Terminal, shown: ReviewCase): void {
  const { id, votes = [], review, findings = [] } = shown;
  const say = (name: string, text: string): void => terminal.line(`${name.padEnd(9)} ${harmless(text)}`);
  say('case', `${review.case ?? id}  ${review.state}`);
  if ((review.case ?? id) !== id) say('id', id);
  for (const cause of shown.causes ?? []) say('cause', causeText(cause));
  if (shown.sender) say('sender', `${shown.sender}${shown.needsSender ? ', whose approval it needs' : ''}`);
  say('record', `${nameOf(shown)}, ${shown.accepted ? 'approved' : 'left undecided'} at ${timeOf(shown.decidedMs)}`);
  say('data', recordLine(dataOf(shown)));
  const cast = votes.map(({ validator, verdict }) => `${validator} ${verdict}`).join(', ');
  say('votes', shown.accepted ? `${cast}: they only carry out the ruling` : cast);
  if (review.state === 'OPEN') {
    say('due', timeOf(review.deadlineMs));
    say('finding', findingOf(shown));
  }
  for (const given of findings) {
    say('given', givenText(given, review.case));
    for (const text of given.overruled ?? []) say('overruled', text);
  }
  for (const [name, text] of answerLines(shown)) if (name !== 'review' || review.retryMs !== undefined) say(name, text);
}

function causeText({ text, newId, isPast }: CaseCause): string {
  if (newId !== undefined) return `New objection ${newId}: ${text}`;
  return isPast ? `At the vote: ${text}` : text;
}

function givenText({ answer, by, atMs, note, case: on }: GivenFinding, present: string | undefined): string {
  const when = atMs === undefined ? '' : ` at ${timeOf(atMs)}`;
  const where = on === present ? '' : ', in an earlier case';
  return `${answer} by ${by || 'a client without a name'}${when}${where}${note === undefined ? '' : `: ${JSON.stringify(note)}`}`;
}

function nameOf({ kind = 'a record', key, plainKey }: ReviewCase): string {
  return key === undefined ? kind : `${kind} ${JSON.stringify(plainKey ?? key)}`;
}

function dataOf({ record, plain }: ReviewCase): string {
  if (record === undefined) return 'deleted';
  if (plain !== undefined) return JSON.stringify(plain.record.data);
  if (!isMaskedKind(record.kind) || needsMask(record)) return JSON.stringify(record.data);
  return `${JSON.stringify(withoutBox(record).data)} and hidden fields`;
}

function findingOf({ finding }: ReviewCase): string {
  if (finding === undefined) return 'none yet';
  if (finding.source === 'VOTE' && finding.note !== undefined) return `${finding.answer}. ${finding.note}`;
  return `${finding.answer} ${SOURCES[finding.source]}${finding.by && ` (${finding.by})`}`;
}
