/**
 * Changes of the committee that an operator approves. They are lines of `approvals.txt` in the home, written before the change is
 * proposed.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Module } from '../../agent/modules.ts';
import { readTextSync } from '../files.ts';

/** The line that approves one change in one epoch. */
export function approvalLine({
  description,
  value,
}: {
  readonly description?: unknown;
  readonly value?: unknown;
}): string {
  return `${value}, ${description}`;
}

export function approvalsFile(home: string): string {
  return join(home, 'approvals.txt');
}

/** Approves the changes that the operator has approved. Rejects all others, because people must decide on a change of the committee. */
export function approvals(home: string): Module {
  const file = approvalsFile(home);
  return ({ data }) => {
    const lines = existsSync(file) ? readTextSync(file).split(/\r?\n/) : [];
    const isApproved = lines.some((line) => line.trim() === approvalLine(data));
    return { verdict: isApproved ? 'approve' : 'reject', weight: 1 };
  };
}
