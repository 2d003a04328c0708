/** Two files in `data/` keep a validator from starting during a recovery: a start could sign for commits beyond its report. */

import { existsSync, readFileSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { homePaths } from '../../disk/home-layout.ts';
import { PqError } from '../../errors.ts';
import { syncDirectory } from '../../store/durable-file.ts';
import type { CheckedPlan } from './plan.ts';

const REPORTED = 'recovery-reported';
/** Has the id of the plan that this home's key has signed. */
const SIGNED = 'recovery-signed';

function pathOf(home: string, name: string): string {
  return join(homePaths(home).data, name);
}

async function write(home: string, name: string, text: string): Promise<void> {
  const { data } = homePaths(home);
  await mkdir(data, { recursive: true, mode: 0o700 });
  await writeFile(pathOf(home, name), text, { flush: true });
  await syncDirectory(data);
}

/** Undefined also for a file that a crash has left empty: the signature is made only after the write. */
function signedPlan(home: string): string | undefined {
  const path = pathOf(home, SIGNED);
  return (existsSync(path) && readFileSync(path, 'utf8').trim()) || undefined;
}

export function holdAfterReport(home: string): Promise<void> {
  return write(home, REPORTED, 'This validator takes part in a recovery: see pq recover --help.\n');
}

/** Call it before the signature. Throws `RECOVERY_SIGNED` if this home has signed another plan, unless that has ended an earlier epoch. */
export async function holdForPlan(
  home: string,
  { id, earlierIds }: Pick<CheckedPlan, 'id' | 'earlierIds'>,
): Promise<void> {
  const signed = signedPlan(home);
  if (signed === id) return;
  if (signed !== undefined && !earlierIds.includes(signed)) requireUnsigned(home);
  await write(home, SIGNED, `${id}\n`);
}

/** Call it when the plan with this id is in the store. Throws as {@link requireNoHold} if the home waits for another plan. */
export async function releaseAfterPlan(home: string, id: string): Promise<void> {
  if (signedPlan(home) !== id) return requireNoHold(home);
  for (const name of [REPORTED, SIGNED]) await rm(pathOf(home, name), { force: true });
}

/** Returns false if there was no report. Throws `RECOVERY_SIGNED`. */
export async function cancelReport(home: string): Promise<boolean> {
  requireUnsigned(home);
  const wasReported = existsSync(pathOf(home, REPORTED));
  await rm(pathOf(home, REPORTED), { force: true });
  return wasReported;
}

/** Throws `RECOVERY_SIGNED`, `RECOVERY_REPORTED`. */
export function requireNoHold(home: string): void {
  requireUnsigned(home);
  if (!existsSync(pathOf(home, REPORTED))) return;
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
