/** Changes of the committee that an operator approves. They are lines of `approvals.txt` in the home, written before the change is proposed. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { UpgradeGuard } from '../agent/modules.ts';
import { PROTOCOL_DATA } from '../agent/proposals.ts';
import type { Log } from '../node/log.ts';
import { decodeText } from '../text.ts';

/** The line that approves one change in one epoch. */
export function approvalLine(change: { readonly description?: unknown; readonly value?: unknown }): string {
  return `${change.value}, ${change.description}`;
}

export function approvalsFile(home: string): string {
  return join(home, 'approvals.txt');
}

/** The operator's say on changes of the committee. The file is read for each change, so it may be written while the validator runs. */
export function approvals(home: string, log: Log): UpgradeGuard {
  const file = approvalsFile(home);
  return {
    isApproved({ data }) {
      try {
        const lines = existsSync(file) ? decodeText(readFileSync(file), file).split(/\r?\n/) : [];
        return lines.some((line) => line.trim() === approvalLine(data));
      } catch (error) {
        const message = `Cannot read ${file}, so it approves no change of the committee: ${(error as Error).message}`;
        log({ level: 'warn', code: 'APPROVALS_FILE', message });
        return false;
      }
    },
    onIgnored(module, { data }) {
      const message =
        `The module "${module}" names no kinds, so it cannot approve a change of the committee. If you agree to this change, add ` +
        `the line "${approvalLine(data)}" to ${file}. Or add a module for the kind ${PROTOCOL_DATA.UPGRADE}.`;
      log({ level: 'warn', code: 'APPROVAL_IGNORED', message });
    },
  };
}
