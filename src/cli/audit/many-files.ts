/** `pq verify` for several files, or a folder. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../common/errors.ts';
import { harmless, plural } from '../../common/format.ts';
import { EXIT, type ExitCode, errorLine } from '../exit.ts';
import { Terminal } from '../ui/terminal.ts';
import { type PeriodReport, printPeriod } from './period.ts';

type Report =
  | PeriodReport
  | { readonly verified: true }
  | { readonly verified: false; readonly code: string; readonly reason: string };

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

/** Names each file that fails, and prints the total. A file that cannot be read fails too. Each period says what it proves. */
export async function checkAll(
  paths: readonly string[],
  check: (file: string) => Promise<Report>,
  isJson: boolean,
): Promise<ExitCode> {
  const terminal = new Terminal(process.stdout, process.env);
  const files = paths.flatMap(filesIn);
  const failed: object[] = [];
  const periods: object[] = [];
  // The reader of the output may close it before the end.
  process.exitCode = EXIT.NEGATIVE;
  for (const file of files) {
    const report = await check(file).catch(
      (error): Report => ({ verified: false, code: 'FILE_UNREAD', reason: errorLine(error) }),
    );
    if ('endsEarly' in report) {
      periods.push({ file, ...report });
      if (!isJson) printPeriod(terminal, report, `${harmless(file)}: `);
    }
    if (report.verified) continue;
    const { code, reason } = report;
    failed.push({ file, code, reason });
    const word = 'unproved' in report ? terminal.paint('yellow', 'INCOMPLETE') : terminal.paint('red', 'REFUSED');
    if (!isJson) terminal.line(`${word}  ${harmless(`${file}: ${code}: ${reason}`)}`);
  }
  const verified = failed.length === 0;
  const total = plural(files.length, 'file');
  if (isJson) process.stdout.write(`${JSON.stringify({ verified, files: files.length, failed, periods }, null, 2)}\n`);
  else if (verified) terminal.line(`${terminal.paint('green', 'VERIFIED')}  ${total}`);
  else terminal.line(`${terminal.paint('red', 'FAILED')}  ${failed.length} of ${total}`);
  return verified ? EXIT.OK : EXIT.NEGATIVE;
}
