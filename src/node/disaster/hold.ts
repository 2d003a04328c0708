/** Two files in `data/` keep a validator from starting during a recovery: a start could sign for commits beyond its report. */

import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { PqError } from '../../common/errors.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import type { CheckedPlan } from './plan.ts';

async function write(path: string, text: string): Promise<void> {
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  replaceFile(path, text);
}

/** Undefined also for a file that a crash has left empty: the signature is made only after the write. */
function signedPlan(home: string): string | undefined {
  const path = homePaths(home).recoverySigned;
  return (existsSync(path) && readFileSync(path, 'utf8').trim()) || undefined;
}

export function holdAfterReport(home: string): Promise<void> {
  return write(homePaths(home).recoveryReported, 'This validator takes part in a recovery: see pq recover --help.\n');
}

/** Call it before the signature. Throws `RECOVERY_SIGNED` if this home has signed another plan, unless that has ended an earlier epoch. */
export async function holdForPlan(
  home: string,
  { id, earlierIds }: Pick<CheckedPlan, 'id' | 'earlierIds'>,
): Promise<void> {
  const signed = signedPlan(home);
  if (signed === id) return;
  if (signed !== undefined && !earlierIds.includes(signed)) requireUnsigned(home);
  await write(homePaths(home).recoverySigned, `${id}\n`);
}

/** Call it when the plan with this id is in the store. Throws as {@link requireNoHold} if the home waits for another plan. */
export async function releaseAfterPlan(home: string, id: string): Promise<void> {
  if (signedPlan(home) !== id) return requireNoHold(home);
  const { recoveryReported, recoverySigned } = homePaths(home);
  for (const path of [recoveryReported, recoverySigned]) await rm(path, { force: true });
}

/** Returns false if there was no report. Throws `RECOVERY_SIGNED`. */
export async function cancelReport(home: string): Promise<boolean> {
  requireUnsigned(home);
  const wasReported = existsSync(homePaths(home).recoveryReported);
  await rm(homePaths(home).recoveryReported, { force: true });
  return wasReported;
}

/** Throws `RECOVERY_SIGNED`, `RECOVERY_REPORTED`. */
export function requireNoHold(home: string): void {
  requireUnsigned(home);
  if (!existsSync(homePaths(home).recoveryReported)) return;
  const message = `${home} has reported for a recovery, and must not sign until that is over. Continue with pq recover sign, or give it up with pq recover cancel.`;
  throw new PqError('RECOVERY_REPORTED', message, { home });
}

/** Throws `RECOVERY_SIGNED`. */
export function requireUnsigned(home: string): void {
  const id = signedPlan(home);
  if (id === undefined) return;
  const message = `${home} has signed the recovery plan ${id}, which cannot be taken back. Collect the other signatures, and run pq recover apply. A lost member continues in its new home.`;
  throw new PqError('RECOVERY_SIGNED', message, { home, plan: id });
}
