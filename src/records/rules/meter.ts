/** Counts the work of a condition. */
import { type CelValue, isCelList, isCelMap } from '@bufbuild/cel';
import { CHARACTERS_PER_STEP } from './limits.ts';

export const TOO_MANY_STEPS = 'the record needs too many steps';

/** The steps that the running condition has left. */
export class Meter {
  left = 0;
  /** Gives the further steps of a large record. It is asked only when the steps run out, because it must measure the record. */
  reserve: (() => number) | undefined;

  spend(steps: number): void {
    this.left -= steps;
    if (this.left >= 0) return;
    this.left += this.reserve?.() ?? 0;
    this.reserve = undefined;
    if (this.left < 0) throw new Error(TOO_MANY_STEPS);
  }
}

/** The cost of going through a value once. */
export function stepsFor(value: CelValue | undefined): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length / CHARACTERS_PER_STEP;
  return isCelList(value) || isCelMap(value) ? value.size / 8 : 0;
}
