/**
 * Reloads the models of a running validator, on SIGHUP or on `pq model reload`. That command asks through a file in the home, because a
 * signal has no answer, and a stored pid may belong to another process by now.
 */

import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync, unwatchFile, watchFile } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { errorText } from '../../agent/budget.ts';
import { homePaths } from '../../disk/home-layout.ts';
import { replaceFile } from '../../disk/replace-file.ts';
import { PqError } from '../../errors.ts';
import { parseJson } from '../../json.ts';
import { type ReloadResult, reload } from '../../library/reload.ts';
import type { Settings } from '../../library/settings.ts';
import { startValidator, type Validator, type ValidatorConfig } from '../../library/validator.ts';
import { type Actor, auditOf, processUser } from '../../node/audit-log.ts';
import { printRemarks } from '../model/output.ts';
import { runningAddress } from './running.ts';

/** Time between two looks at the files, milliseconds. */
const POLL_MS = 250;
/** Time for the validator to notice a request, milliseconds. */
const NOTICE_MS = 15_000;
/** Time for the models to load. A language model's server may take two minutes. Milliseconds. */
const RELOAD_MS = 300_000;

/** The end of a request that takes new models even if they can read no recent record. */
const FORCED = ' force';
const USER = /\((.{1,200})\)/;

interface Answer {
  /** The text of the request: a random id, and the name of the user in brackets. */
  readonly request: string;
  /** Absent while the models load. */
  readonly result?: ReloadResult;
}

const requestFile = (home: string): string => homePaths(home).reloadRequest;
const answerFile = (home: string): string => homePaths(home).reloadAnswer;

/** Starts a validator that reloads its models when it is asked to. `readSettings` reads the settings again. */
export function startReloadable(config: ValidatorConfig, readSettings: () => Settings): Promise<Validator> {
  const { home, log } = config;
  // The listeners are added during the start, so that an early SIGHUP does not end the process.
  const started = startValidator(config);
  const file = homePaths(home).config;
  let hadFile = existsSync(file);
  const readWhole = (): Settings => {
    if (hadFile && !existsSync(file))
      throw new PqError('CONFIG_GONE', `${file} is gone. Put it back, or make it empty to use the defaults.`, { file });
    hadFile = existsSync(file);
    return readSettings();
  };
  const audit = auditOf(home, log);
  // Reloads take turns, or one that reads a long list could end after a later one, and undo it.
  let reloading: Promise<unknown> = Promise.resolve();
  const reloadNow = async (actor: Actor, isForced = false): Promise<Answer['result']> => {
    const { service } = (await started).node;
    const turn = reloading.then(() => reload(config, readWhole, service, isForced));
    reloading = turn;
    const result = await turn;
    await service.reasons.settled();
    log({ level: result.code === 'MODEL_KEPT' ? 'error' : 'info', ...result });
    await audit({
      subject: 'reloads',
      action: 'requested',
      ...actor,
      details: { result: result.code, force: isForced },
    });
    return result;
  };
  const answer = async (): Promise<void> => {
    const request = readIfThere(requestFile(home));
    if (request === undefined) return;
    await started;
    writeWhole(answerFile(home), JSON.stringify({ request }));
    const actor = { via: 'user', by: USER.exec(request)?.[1] ?? '' } as const;
    const result = await reloadNow(actor, request.endsWith(FORCED));
    writeWhole(answerFile(home), JSON.stringify({ request, result }));
  };
  const logged = (work: () => Promise<unknown>) => (): void =>
    void work().catch((error: unknown) => log({ level: 'warn', code: 'MODEL_KEPT', message: errorText(error) }));
  const [onSignal, onRequest] = [logged(() => reloadNow({ via: 'signal', by: '' })), logged(answer)];
  process.on('SIGHUP', onSignal);
  watchFile(requestFile(home), { interval: POLL_MS, persistent: false }, onRequest);
  const stopListening = (): void => {
    process.removeListener('SIGHUP', onSignal);
    unwatchFile(requestFile(home), onRequest);
  };
  void started.then(({ exited }) => exited).then(stopListening, stopListening);
  return started;
}

/** `pq model reload`. Throws `NODE_NOT_RUNNING`, `MODEL_KEPT` and `RELOAD_UNANSWERED`. */
export async function askToReload(home: string, isForced = false): Promise<void> {
  runningAddress(home);
  const request = `${randomUUID()} (${processUser().by})${isForced ? FORCED : ''}`;
  const startedMs = performance.now();
  writeWhole(requestFile(home), request);
  try {
    for (let limitMs = NOTICE_MS; performance.now() - startedMs < limitMs; await delay(POLL_MS)) {
      const answer = parseJson(readIfThere(answerFile(home)) ?? '{}') as Partial<Answer>;
      if (answer.request !== request) continue;
      limitMs = RELOAD_MS;
      if (answer.result?.code === 'MODEL_KEPT') throw new PqError('MODEL_KEPT', answer.result.message);
      if (answer.result !== undefined) return printRemarks([answer.result.message]);
    }
  } finally {
    rmSync(requestFile(home), { force: true });
  }
  const message = `The validator of ${home} did not answer: check that it runs this version of pq, and read its log.`;
  throw new PqError('RELOAD_UNANSWERED', message, { home });
}

function readIfThere(file: string): string | undefined {
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

/** The reader never sees half a file. */
function writeWhole(file: string, text: string): void {
  replaceFile(file, text, { isDurable: false });
}
