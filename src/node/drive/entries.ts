/** Reads the proposals of a block, and adds their windows. Both the vote and the count without a vote begin with these steps. */
import { VERDICT, type Verdict } from '../../agent/opinion.ts';
import { RULING_KIND } from '../../app/record-format.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { ProposalList } from '../../protocol/blocks/proposal-list.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { ScannedRecord } from '../../records/scanned-record.ts';
import type { Occasion } from './counting-queue.ts';
import { CheckedRecord } from './described.ts';
import type { Check, JudgedRecord, JudgeParts, SeenWindows } from './judge.ts';
import type { RecordReading } from './record-reading.ts';

/** P(should be rejected) by each check that decides in place of the models. */
export const CHECK_RULES = { taken: 1, invalid: 1, unknown: 0.5, expired: 0.5 } as const;

export type EntryParts = Pick<JudgeParts, 'agent' | 'application' | 'reading' | 'keyProblemOf' | 'windows'>;

/** One proposal of a piece. Each step towards the opinion fills in some fields. */
export interface Entry extends JudgedRecord {
  readonly payload: Payload;
  readonly isRecord: boolean;
  check: Check | undefined;
  /** P(should be rejected) by that check, or by the rule of a feature. */
  ruled: number | undefined;
  item: ProposalData | undefined;
  /** Set for a record that has passed the application's check while it was read. */
  readBy: keyof RecordReading['paths'] | undefined;
  windows: SeenWindows | undefined;
  answer: number | undefined;
  competing: JudgedRecord['competing'];
  verdict: Verdict;
}

export function entryAt({ keyProblemOf }: EntryParts, payload: Payload, position: number): Entry {
  const check = keyProblemOf(payload, position);
  return {
    payload,
    position,
    isRecord: isRecordKind(payload.kinds[position]!),
    check,
    ruled: check && CHECK_RULES[check],
    item: undefined,
    readBy: undefined,
    windows: undefined,
    answer: undefined,
    competing: undefined,
    verdict: VERDICT.ABSTAIN,
  };
}

/** Lets a check decide in place of the models. */
export function decideBy(check: Check, entry: Entry): void {
  entry.check = check;
  entry.ruled = CHECK_RULES[check];
  entry.answer = undefined;
}

export function statedKindOf({ payload, position }: Entry): string | undefined {
  return payload.statedKindOf(position);
}

export function isRuling(entry: Entry): boolean {
  return statedKindOf(entry) === RULING_KIND;
}

/** Reads proposals of one payload, and lets the windows see them. */
export function readEntries(parts: EntryParts, entries: readonly Entry[], isOwn: boolean, occasion?: Occasion): void {
  if (entries.length === 0) return;
  const { agent, application, reading, windows } = parts;
  const proposals = ProposalList.in(
    entries[0]!.payload,
    entries.map(({ position }) => position),
  );
  const scanned = reading.scanAll(proposals);
  const items = entries.map((_, i) => scanned[i] ?? application.describe(proposals.at(i)));
  const read = agent.readers.read<never>(items);
  const checked = entries.map((entry, i) => {
    entry.item = read[i];
    if (items[i] instanceof ScannedRecord) entry.readBy = 'kernel';
    else if (items[i] instanceof CheckedRecord) entry.readBy = 'twin';
    return entry.readBy === undefined ? null : read[i]!;
  });
  const seen = windows.see(proposals, checked, isOwn, occasion);
  for (let i = 0; i < entries.length; i++) entries[i]!.windows = seen[i];
}
