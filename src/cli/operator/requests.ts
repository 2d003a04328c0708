/** A command asks a running validator through two files in its home. A signal has no answer, and a stored pid may belong to another process by now. */
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, unwatchFile, watchFile } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { UsageError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { type Actor, processUser } from '../../node/audit-log.ts';
import { mayRun } from './running.ts';

/** Time between two looks at the files, milliseconds. */
const POLL_MS = 250;
/** Time for the validator to notice a request, milliseconds. */
const NOTICE_MS = 15_000;
/** A request is a random id, the name of the user in brackets, and perhaps a word. */
const REQUEST = /(?:\((.{1,200})\))?(?: ([^\s()]+))?$/;

export interface RequestFiles {
  readonly request: string;
  readonly answer: string;
}

export interface RequestResult {
  readonly code: string;
  readonly message: string;
  /** Further lines for the user. */
  readonly warnings?: readonly string[];
  /** Lines that come before those. */
  readonly lines?: readonly string[];
}

interface Answer {
  /** The text of the request. */
  readonly request: string;
  /** Absent while the validator works on it. */
  readonly result?: RequestResult;
}

/** Answers requests until the returned function is called. */
export function serveRequests(
  files: RequestFiles,
  work: (actor: Actor, word: string) => Promise<RequestResult>,
  onFailed: (error: unknown) => void,
): () => void {
  const write = (answer: Answer): void => replaceFile(files.answer, JSON.stringify(answer), { isDurable: false });
  const serve = async (): Promise<void> => {
    const request = readIfThere(files.request);
    if (request === undefined) return;
    write({ request });
    const [, by = '', word = ''] = REQUEST.exec(request) ?? [];
    write({ request, result: await work({ via: 'user', by }, word) });
  };
  const listener = (): void => void serve().catch(onFailed);
  watchFile(files.request, { interval: POLL_MS, persistent: false }, listener);
  return () => unwatchFile(files.request, listener);
}

/**
 * Resolves with undefined if the validator does not notice the request, or needs more than `workMs` milliseconds. Throws `NODE_NOT_RUNNING`
 * if it stops before it answers.
 */
export async function sendRequest(
  home: string,
  files: RequestFiles,
  word: string,
  workMs = NOTICE_MS,
): Promise<RequestResult | undefined> {
  const request = `${randomUUID()} (${processUser().by}) ${word}`.trimEnd();
  const startedMs = performance.now();
  rmSync(files.answer, { force: true });
  replaceFile(files.request, request, { isDurable: false });
  try {
    for (let limitMs = NOTICE_MS; performance.now() - startedMs < limitMs; await delay(POLL_MS)) {
      const hasStopped = !mayRun(home);
      const answer = parseJson(readIfThere(files.answer) ?? '{}') as Partial<Answer>;
      if (answer.request === request) {
        limitMs = workMs;
        if (answer.result !== undefined) return answer.result;
      }
      if (hasStopped)
        throw new UsageError('NODE_NOT_RUNNING', `The validator of ${home} has stopped: read its log.`, { home });
    }
    return undefined;
  } finally {
    rmSync(files.request, { force: true });
  }
}

function readIfThere(file: string): string | undefined {
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}
