/** Changes of the committee that an operator approves. They are lines of `approvals.txt` in the home, written before the change is proposed. */

import { existsSync, readFileSync } from 'node:fs';
import type { UpgradeGuard } from '../agent/modules.ts';
import type { SharedModelSpec } from '../app/learning/model-spec.ts';
import { modelHashOf } from '../app/terms.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { decodeText } from '../common/text.ts';
import { homePaths } from '../disk/home-layout.ts';
import { wholeNextKeys } from '../home/next-keys.ts';
import { loadKernels } from '../kernels/load.ts';
import { shortKey } from '../node/drive/upgrades.ts';
import type { Log } from '../node/log.ts';
import { PROTOCOL_DATA } from '../records/proposals.ts';
import type { WaitingKeys } from './waiting-keys.ts';

/** Least time between two log lines about the same change. A node may judge one proposal twice. Milliseconds. */
const SAME_LINE_MS = 1_000;

/** The line that approves one change in one epoch. */
export function approvalLine(change: { readonly description?: unknown; readonly value?: unknown }): string {
  return `${change.value}, ${change.description}`;
}

export function approvalsFile(home: string): string {
  return homePaths(home).approvals;
}

/** True if the text of an approvals.txt has this line. */
export function hasApproval(text: string, line: string): boolean {
  return text.split(/\r?\n/).some((each) => each.trim() === line.trim());
}

/** The line by which a home remembers that it has made a key in place. It outlasts `next-keys/`. A proposal does not show the sort of a key. */
export function inPlaceLine(publicKey: Uint8Array): string {
  return inPlaceLineOf(shortKey(publicKey));
}

function inPlaceLineOf(key: string): string {
  return `# The key ${key} was made in next-keys/, and is approved only while it waits there.`;
}

/** The line by which an operator lets its member train a shared model that an amendment adds. It holds in every epoch. */
export function consentLine(spec: SharedModelSpec): string {
  return consentOpening(spec) + modelHashOf(loadKernels(), spec);
}

function consentOpening({ name }: SharedModelSpec): string {
  return `send gradients for the model ${name} `;
}

/** False too if the file cannot be read. */
export function hasConsent(home: string, spec: SharedModelSpec): boolean {
  return readableLinesOf(home).includes(consentLine(spec));
}

/** True if the operator has agreed to another model of this name, and not to this one. */
export function hasOtherConsent(home: string, spec: SharedModelSpec): boolean {
  const opening = consentOpening(spec);
  return !hasConsent(home, spec) && readableLinesOf(home).some((line) => line.startsWith(opening));
}

/** Says so if the home has approved this change only for an earlier epoch. Empty otherwise. */
export function endedApprovalText(home: string, line: string): string {
  const [, change, epoch] = /^(.*, ends epoch )(\d+)$/.exec(line) ?? [];
  const lines = change === undefined ? [] : readableLinesOf(home);
  const isEarlier = (each: string): boolean =>
    each.startsWith(change!) && Number(each.slice(change!.length)) < Number(epoch);
  const earlier = lines.includes(line) ? undefined : lines.findLast(isEarlier)?.slice(change!.length);
  return earlier === undefined
    ? ''
    : `This member has approved the change for epoch ${earlier}. Another change has ended that epoch, and all its approvals with it. Each operator must approve again.`;
}

/** None if the file cannot be read. The advice for a missing line is pq committee approve, which names the file's fault. */
function readableLinesOf(home: string): string[] {
  try {
    return approvalsOf(home)
      .split('\n')
      .map((line) => line.trim());
  } catch {
    return [];
  }
}

/** True for the line of an amendment. It has only a hash, so operators approve it by its options. */
export function isAmendmentLine(line: string): boolean {
  return /^amendment [0-9a-f]{64}, ends epoch \d+$/.test(line);
}

/** Throws `NEXT_KEYS_MISSING` unless this key waits in the home. `key`: see `shortKey`. */
export function requireWaiting(home: string, key: string): void {
  const waiting = wholeNextKeys(home);
  if (waiting !== undefined && shortKey(waiting.publicKey) === key) return;
  const message = `The key ${key} does not wait in ${homePaths(home).nextKeys}, so this member could not sign after the change. Remove that folder if it is damaged. Run pq keys rotate, and send its consent.json to the members again.`;
  throw new PqError('NEXT_KEYS_MISSING', message, { home, key });
}

/** Throws `NEXT_KEYS_MISSING` if the line of a change has a key that this home made in place, and no longer has. Throws `FILE_TEXT`. */
export function requireKeysOf(home: string, line: string): void {
  const text = approvalsOf(home);
  for (const [, key] of line.matchAll(/ gets the new key ([0-9a-f]{32}), /g))
    if (hasApproval(text, inPlaceLineOf(key!))) requireWaiting(home, key!);
}

function approvalsOf(home: string): string {
  const file = approvalsFile(home);
  return existsSync(file) ? decodeText(readFileSync(file), file) : '';
}

/** The operator's say on changes of the committee. The file is read for each change, so it may be written while the validator runs. */
export function approvals(home: string, log: Log, waitingKeys?: WaitingKeys): UpgradeGuard {
  const file = approvalsFile(home);
  let lacked = { line: '', atMs: 0 };
  /** The last change whose keys were missing. */
  let lost: { readonly line: string; readonly error: PqError } | undefined;
  return {
    async isApproved({ data }) {
      const line = approvalLine(data);
      try {
        const waiting = wholeNextKeys(home);
        const own = waiting && `${waiting.name} gets the new key ${shortKey(waiting.publicKey)}`;
        if (own !== undefined && line.includes(own)) await waitingKeys?.openForVote();
        // The operator has agreed to these keys by making them.
        if (own !== undefined && data.value === own) return true;
        requireKeysOf(home, line);
        return hasApproval(approvalsOf(home), line);
      } catch (error) {
        if (isPqError(error, 'NEXT_KEYS_MISSING')) {
          lost = { line, error };
          return false;
        }
        const message = `Cannot read ${file}, so it approves no change of the committee: ${(error as Error).message}`;
        log({ level: 'warn', code: 'APPROVALS_FILE', message });
        return false;
      }
    },
    onRejected({ data }) {
      const line = approvalLine(data);
      if (line === lacked.line && performance.now() < lacked.atMs + SAME_LINE_MS) return;
      lacked = { line, atMs: performance.now() };
      if (lost?.line === line) {
        const message = `This validator rejects a change of the committee. ${lost.error.message}`;
        return log({ level: 'warn', code: lost.error.code, message, data: { line } });
      }
      const message = `This validator rejects a change of the committee, because ${file} lacks the line "${line}". If you agree to the change, give ${isAmendmentLine(line) ? "the proposer's options and files" : 'this line'} to pq committee approve. Or give it the id that pq status lists, which also proposes the change again. ${endedApprovalText(home, line)}`;
      log({ level: 'warn', code: 'APPROVAL_MISSING', message: message.trimEnd(), data: { line } });
    },
    onIgnored(module, { data }) {
      const message =
        `The module "${module}" names no kinds, so it cannot approve a change of the committee. If you agree to this change, give ` +
        `the line "${approvalLine(data)}" to pq committee approve. Or add a module for the kind ${PROTOCOL_DATA.UPGRADE}.`;
      log({ level: 'warn', code: 'APPROVAL_IGNORED', message });
    },
  };
}
