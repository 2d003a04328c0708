/** The networks that `bench:pace` and `bench:stages` measure. */
import { join, resolve } from 'node:path';
import type { NetworkOptions } from '../consensus/records/network.ts';
import { POLICY_SETTINGS } from '../consensus/records/workload.ts';

export const THIS_BUILD = resolve(import.meta.dirname, '../..');

/** Validators of the package in the folder `build`, with 120 native trees, twelve windows, three rules and reviews. */
export function wholePolicy(build: string, validators: number): NetworkOptions {
  const pq = join(resolve(build), 'build/cli/pq.js');
  return { pq, validators, trees: 120, isNative: true, hasWindows: true, settings: POLICY_SETTINGS };
}
