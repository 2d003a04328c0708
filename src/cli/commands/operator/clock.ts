/** `pq clock confirm`: the operator tells a running validator that the clock of its machine is right. */
import type { Command } from 'commander';
import { isPqError, PqError, UsageError } from '../../../common/errors.ts';
import { harmless } from '../../../common/format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import type { Actor } from '../../../node/audit-log.ts';
import type { Log } from '../../../node/log.ts';
import { errorText } from '../../../records/budget.ts';
import { recordTimeOf } from '../../../records/time.ts';
import type { Validator } from '../../../validator/start.ts';
import { type RequestFiles, type RequestResult, sendRequest, serveRequests } from '../../operator/requests.ts';
import { runningAddress } from '../../operator/running.ts';
import { Terminal } from '../../ui/terminal.ts';

function filesOf(home: string): RequestFiles {
  return { request: homePaths(home).clockRequest, answer: homePaths(home).clockAnswer };
}

export function addClockCommand(program: Command): void {
  program
    .command('clock')
    .command('confirm')
    .description("say that this machine's clock is right: after it has leapt, or if commit time is ahead of it")
    .requiredOption('--home <folder>', 'home that pq init made')
    .requiredOption(
      '--now <time>',
      'the true time, such as 2030-01-31T14:05Z. Read it from a clock with another source',
    )
    .action(confirm);
}

async function confirm({ home, now }: { readonly home: string; readonly now: string }): Promise<void> {
  const nowMs = recordTimeOf(now);
  if (Number.isNaN(nowMs))
    throw new UsageError('USAGE_TIME', '--now needs a date and a time, such as 2030-01-31T14:05Z.');
  runningAddress(home);
  const result = await sendRequest(home, filesOf(home), String(nowMs));
  if (result === undefined) {
    const message = `The validator of ${home} did not answer: check that it runs this version of pq, and read its log.`;
    throw new PqError('CLOCK_UNANSWERED', message, { home });
  }
  if (result.code !== 'CLOCK_CONFIRMED') throw new PqError(result.code, result.message);
  new Terminal(process.stdout, process.env).line(harmless(result.message));
}

/** Answers the command until the returned function is called. */
export function serveClock(home: string, started: Promise<Validator>, log: Log): () => void {
  const work = async ({ by }: Actor, word: string): Promise<RequestResult> => {
    const { service } = (await started).node;
    try {
      await service.time.confirm(Number(word));
    } catch (error) {
      if (!isPqError(error)) throw error;
      return { code: error.code, message: error.message };
    }
    const result = { code: 'CLOCK_CONFIRMED', message: "This machine's clock is confirmed." };
    log({ level: 'warn', ...result, data: { by } });
    return { ...result, message: [result.message, ...(service.status().clock?.notes ?? [])].join(' ') };
  };
  return serveRequests(filesOf(home), work, (error) =>
    log({ level: 'warn', code: 'CLOCK_UNANSWERED', message: errorText(error) }),
  );
}
