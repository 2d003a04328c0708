/** Finds the line of a plugin at which an error began. */
import { basename } from 'node:path';

/** The paths and URLs of all plugins' files in this process, as stack traces spell them. */
export const pluginFiles = new Set<string>();

/** Such as ` (fraud.ts:12)`; empty for an error from other code. It names no folder, because clients can read it. */
export function pluginPlaceOf(error: unknown): string {
  if (pluginFiles.size === 0 || !(error instanceof Error)) return '';
  for (const frame of String(error.stack).split('\n')) {
    const file = pluginFiles.values().find((each) => frame.includes(`${each}:`));
    if (file !== undefined) return ` (${basename(file)}:${Number.parseInt(frame.split(`${file}:`)[1]!, 10)})`;
  }
  return '';
}
