/** The parts that all rows of the benchmark share. */
import { existsSync, renameSync, rmSync } from 'node:fs';

export interface Row {
  readonly what: string;
  readonly measured: string;
  readonly goal: string;
  readonly isMet: boolean;
}

/** Makes a directory unless it exists. It gets its name only when it is whole. */
export async function made(directory: string, make: (directory: string) => Promise<unknown>): Promise<string> {
  if (existsSync(directory)) return directory;
  const unfinished = `${directory}.unfinished`;
  rmSync(unfinished, { recursive: true, force: true });
  await make(unfinished);
  renameSync(unfinished, directory);
  return directory;
}
