/** What `pq model` prints: data on standard output, and remarks on standard error. */
import { once } from 'node:events';
import { harmless } from '../ui/terminal.ts';

/** Waits while the reader is slower, so that the lines do not pile up in memory. */
export async function printLines(lines: readonly string[]): Promise<void> {
  if (lines.length > 0 && !process.stdout.write(`${lines.join('\n')}\n`)) await once(process.stdout, 'drain');
}

export function printRemarks(lines: readonly string[]): void {
  process.stderr.write(lines.map((line) => `${harmless(line)}\n`).join(''));
}
