/** `pq verify` for several files, or a folder. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import { EXIT, type ExitCode, errorLine } from '../exit.ts';
import { peek } from '../files.ts';
import { Terminal } from '../ui/terminal.ts';
import { type Chunks, type PeriodReport, printPeriod } from './period.ts';

type Failure = { readonly verified: false; readonly code: string; readonly reason: string };

export interface Checks {
  /** True if the file with this beginning has a period. */
  isPeriod(head: Uint8Array): boolean;
  proof(file: string, chunks: Chunks): Promise<{ readonly verified: true } | Failure>;
  /** The `file` of a failure is the number of a file, from 0. */
  period(chunks: Chunks): Promise<PeriodReport | (Failure & { readonly file?: number })>;
}

/** Enough of a period's first line for its chain and its beginning. */
const BEGINNING_BYTES = 256;

export function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() === true;
}

/** A folder stands for its entries, except hidden ones. Throws `FILE_EMPTY`, because nothing to check must not count as a success. */
function filesIn(path: string): string[] {
  if (!isFolder(path)) return [path];
  const names = readdirSync(path).filter((name) => !name.startsWith('.'));
  if (names.length === 0)
    throw new UsageError('FILE_EMPTY', `${path} has no files: name a folder with proofs.`, { path });
  return names.sort().map((name) => join(path, name));
}

/** The files of a period, one after the other. Each is opened only in its turn. */
async function* joined(files: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const file of files) {
    yield* (await peek(file)).chunks;
    yield Buffer.from('\n');
  }
}

/** Names each file that fails, and prints the total. A file that cannot be read fails too. All files of periods are one period. */
export async function checkAll(paths: readonly string[], checks: Checks, isJson: boolean): Promise<ExitCode> {
  const terminal = new Terminal(process.stdout, process.env);
  const files = paths.flatMap(filesIn);
  const failed: object[] = [];
  const fail = (file: string | undefined, report: Failure): void => {
    const { code, reason } = report;
    failed.push({ file, code, reason });
    const word = 'unproved' in report ? terminal.paint('yellow', 'INCOMPLETE') : terminal.paint('red', 'REFUSED');
    if (!isJson && !('endsEarly' in report))
      terminal.line(`${word}  ${harmless(`${file ? `${file}: ` : ''}${code}: ${reason}`)}`);
  };
  // The reader of the output may close it before the end.
  process.exitCode = EXIT.NEGATIVE;
  const beginnings: { readonly file: string; readonly text: string }[] = [];
  for (const file of files) {
    try {
      const { head, chunks } = await peek(file);
      if (checks.isPeriod(head)) {
        beginnings.push({ file, text: new TextDecoder().decode(head.subarray(0, BEGINNING_BYTES)).trim() });
        // Leaving the loop closes the file.
        for await (const _ of chunks) break;
      } else {
        const report = await checks.proof(file, chunks);
        if (!report.verified) fail(file, report);
      }
    } catch (error) {
      fail(file, { verified: false, code: 'FILE_UNREAD', reason: errorLine(error) });
    }
  }
  const ordered = beginnings.toSorted((a, b) => (a.text < b.text ? -1 : 1)).map(({ file }) => file);
  const period = ordered.length === 0 ? undefined : await checks.period(joined(ordered));
  const periods = period && 'endsEarly' in period ? [{ files: ordered, ...period }] : [];
  if (!isJson) for (const each of periods) printPeriod(terminal, each);
  if (period?.verified === false) fail('file' in period ? ordered[period.file!] : undefined, period);
  const verified = failed.length === 0;
  const total = plural(files.length, 'file');
  if (isJson) process.stdout.write(`${JSON.stringify({ verified, files: files.length, failed, periods }, null, 2)}\n`);
  else if (verified) terminal.line(`${terminal.paint('green', 'VERIFIED')}  ${total}`);
  else terminal.line(`${terminal.paint('red', 'FAILED')}  ${failed.length} of ${total}`);
  return verified ? EXIT.OK : EXIT.NEGATIVE;
}
