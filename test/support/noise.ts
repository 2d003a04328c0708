import { readFileSync, rmSync, writeFileSync } from 'node:fs';

export const NOISES = ['zeroed page', 'random page', 'changed byte', 'cut', 'empty', 'missing'] as const;
export type Noise = (typeof NOISES)[number];
const PAGE_BYTES = 4096;

/** Damages a file at a byte that is not zero, since many files end in unused zeros. `below` gives seeded whole numbers. */
export function addNoise(path: string, noise: Noise, below: (limit: number) => number): void {
  if (noise === 'missing') return rmSync(path);
  const bytes = readFileSync(path);
  const used = bytes.findLastIndex((byte) => byte > 32) + 1;
  let at = below(used || 1);
  while (used > 0 && bytes[at]! <= 32) at = below(used);
  const page = bytes.subarray(at - (at % PAGE_BYTES)).subarray(0, PAGE_BYTES);
  if (noise === 'zeroed page') page.fill(0);
  if (noise === 'random page') page.set(page.map(() => below(256)));
  if (noise === 'changed byte') bytes[at]! ^= 1 + below(255);
  writeFileSync(path, bytes.subarray(0, noise === 'empty' ? 0 : noise === 'cut' ? at : undefined));
}
