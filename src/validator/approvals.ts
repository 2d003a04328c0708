/** Changes of the committee that an operator approves. They are lines of `approvals.txt` in the home, written before the change is proposed. */

import { existsSync, readFileSync } from 'node:fs';
import type { UpgradeGuard } from '../agent/modules.ts';
import { homePaths } from '../disk/home-layout.ts';
import type { Log } from '../node/log.ts';
import { PROTOCOL_DATA } from '../records/proposals.ts';
import { decodeText } from '../text.ts';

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

/** The operator's say on changes of the committee. The file is read for each change, so it may be written while the validator runs. */
export function approvals(home: string, log: Log): UpgradeGuard {
  const file = approvalsFile(home);
  let lacked = { line: '', atMs: 0 };
  return {
    isApproved({ data }) {
      try {
        return existsSync(file) && hasApproval(decodeText(readFileSync(file), file), approvalLine(data));
      } catch (error) {
        const message = `Cannot read ${file}, so it approves no change of the committee: ${(error as Error).message}`;
        log({ level: 'warn', code: 'APPROVALS_FILE', message });
        return false;
      }
    },
    onRejected({ data }) {
      const line = approvalLine(data);
      if (line === lacked.line && performance.now() < lacked.atMs + SAME_LINE_MS) return;
      lacked = { line, atMs: performance.now() };
      const message = `This validator rejects a change of the committee, because ${file} lacks the line "${line}". If you agree to the change, give this line to pq committee approve.`;
      log({ level: 'warn', code: 'APPROVAL_MISSING', message, data: { line } });
    },
    onIgnored(module, { data }) {
      const message =
        `The module "${module}" names no kinds, so it cannot approve a change of the committee. If you agree to this change, give ` +
        `the line "${approvalLine(data)}" to pq committee approve. Or add a module for the kind ${PROTOCOL_DATA.UPGRADE}.`;
      log({ level: 'warn', code: 'APPROVAL_IGNORED', message });
    },
  };
}
