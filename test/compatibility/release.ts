import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The path of a file that release 5bab973 wrote. */
export const released = (name: string) => fileURLToPath(new URL(`fixtures/5bab973/${name}`, import.meta.url));
export const releasedJson = (name: string) => JSON.parse(readFileSync(released(name), 'utf8'));
export const releasedLines = (name: string) => readFileSync(released(name), 'utf8').trimEnd().split('\n');
