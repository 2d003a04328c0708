/** Counts the work of a condition. */
import { type CelValue, isCelList, isCelMap } from '@bufbuild/cel';
import { CHARACTERS_PER_STEP } from './limits.ts';

/** The steps that the running condition has left. */
export class Meter {
  left = 0;

  spend(steps: number): void {
    this.left -= steps;
    if (this.left < 0) throw new Error('the record needs too many steps');
  }
}

/** The cost of going through a value once. */
export function stepsFor(value: CelValue | undefined): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length / CHARACTERS_PER_STEP;
  return isCelList(value) || isCelMap(value) ? value.size / 8 : 0;
}
