/** Reads the proposals of a block, and adds their windows. Both the vote and the count without a vote begin with these steps. */
import { RULING_KIND } from '../../app/record-format.ts';
import type { Payload } from '../../protocol/blocks/payload.ts';
import { statedKind } from '../../protocol/blocks/stated-kind.ts';
import { isRecordKind } from '../../protocol/constants.ts';
import type { IdentifiedProposal } from '../../protocol/types.ts';
import type { ProposalData } from '../../records/proposals.ts';
import { ScannedRecord } from '../../records/scanned-record.ts';
import type { Occasion } from './counting-queue.ts';
import { CheckedRecord } from './described.ts';
import type { JudgeParts, SeenWindows } from './judge.ts';
import type { RecordReading } from './record-reading.ts';

/** P(should be rejected) by each check that decides in place of the models. */
export const CHECK_RULES = { taken: 1, unknown: 0.5, expired: 0.5 } as const;

export type EntryParts = Pick<JudgeParts, 'agent' | 'application' | 'reading' | 'keyProblemOf' | 'windows'>;

/** One proposal of a piece. Each step towards the opinion fills in some fields. */
export interface Entry {
  readonly proposal: IdentifiedProposal;
  /** Its index in the payload. */
  readonly position: number;
  readonly isRecord: boolean;
  /** The check that decides in place of the models. */
  check: keyof typeof CHECK_RULES | undefined;
  /** P(should be rejected) by that check, or by the rule of a feature. */
  ruled: number | undefined;
  item: ProposalData | undefined;
  /** Set for a record that has passed the application's check while it was read. */
  readBy: keyof RecordReading['paths'] | undefined;
  windows: SeenWindows | undefined;
  /** Its index among the answers of the models, if they were asked. */
  answer: number | undefined;
  isInvalid: boolean;
}

export function entryAt({ keyProblemOf }: EntryParts, payload: Payload, position: number): Entry {
  const proposal = payload.at(position);
  const check = keyProblemOf(proposal);
  return {
    proposal,
    position,
    isRecord: isRecordKind(proposal.proposal.kind),
    check,
    ruled: check && CHECK_RULES[check],
    item: undefined,
    readBy: undefined,
    windows: undefined,
    answer: undefined,
    isInvalid: false,
  };
}

export function isRuling({ isRecord, proposal }: Entry): boolean {
  return isRecord && statedKind(proposal.proposal.body) === RULING_KIND;
}

export function readEntries({ agent, application, reading }: EntryParts, entries: readonly Entry[]): void {
  const scanned = reading.scanAll(entries.map(({ proposal }) => proposal.proposal));
  const items = entries.map(({ proposal }, i) => scanned[i] ?? application.describe(proposal));
  const read = agent.readers.read<never>(items);
  for (const [i, entry] of entries.entries()) {
    entry.item = read[i];
    if (items[i] instanceof ScannedRecord) entry.readBy = 'kernel';
    else if (items[i] instanceof CheckedRecord) entry.readBy = 'twin';
  }
}

export function seeWindows(parts: EntryParts, entries: readonly Entry[], isOwn: boolean, occasion?: Occasion): void {
  const seen = parts.windows.see(
    entries.map(({ proposal }) => proposal),
    entries.map(({ item, readBy }) => (readBy === undefined ? null : item!)),
    isOwn,
    occasion,
  );
  for (const [i, entry] of entries.entries()) entry.windows = seen[i];
}
