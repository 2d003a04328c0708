/** Looks for damage in every part of a home or a backup. It changes nothing, and the validator may run. */
import { setTimeout as delay } from 'node:timers/promises';
import { isPqError } from '../common/errors.ts';
import type { Depth } from '../member/stored/damage.ts';
import type { HomePart } from '../member/stored/part.ts';
import type { Problem } from '../node/problem.ts';
import { allLossesOf, deletionWarning } from './losses.ts';
import { HOME_PARTS } from './manifest.ts';

/** A running validator may be in the middle of a write. So a problem counts only if it is still there after this time. Milliseconds. */
const SECOND_LOOK_MS = 250;
const MAX_PROBLEMS_OF_PART = 10;

export interface HomeProblem extends Omit<Problem, 'about'> {
  readonly part: string;
}

export async function checkHome(
  home: string,
  depth: Depth = 'full',
  pause = (): Promise<unknown> => delay(SECOND_LOOK_MS),
): Promise<HomeProblem[]> {
  const lasting = deletionProblems(home);
  for (const part of HOME_PARTS) {
    const first = new Set((await problemsOf(part, home, depth)).map(({ message }) => message));
    if (first.size === 0) continue;
    await pause();
    const second = await problemsOf(part, home, depth);
    lasting.push(...second.filter(({ message }) => first.has(message)).slice(0, MAX_PROBLEMS_OF_PART));
  }
  return lasting;
}

function deletionProblems(home: string): HomeProblem[] {
  try {
    const losses = allLossesOf(home);
    return HOME_PARTS.flatMap((part) => {
      const message = deletionWarning(part, losses);
      return message === undefined ? [] : { part: part.name, level: 'warn', code: 'FILES_DELETED', message };
    });
  } catch (error) {
    return [failureOf('process', home, error)];
  }
}

async function problemsOf({ name: part, check }: HomePart, home: string, depth: Depth): Promise<HomeProblem[]> {
  try {
    const messages = (await check?.(home, depth)) ?? [];
    return messages.map((message) => ({ part, level: 'warn', code: 'HOME_DAMAGED', message }));
  } catch (error) {
    return [failureOf(part, home, error)];
  }
}

function failureOf(part: string, home: string, error: unknown): HomeProblem {
  if (isPqError(error)) return { part, level: 'error', code: error.code, message: error.message };
  const message = `The part ${part} of ${home} cannot be read: check the disk and the permissions. ${(error as Error).message}`;
  return { part, level: 'error', code: 'HOME_UNREADABLE', message };
}
