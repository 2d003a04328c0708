import { randomInt } from 'node:crypto';
import { portsFrom } from '../../src/cli/devnet/first-port.ts';

const MAX_ATTEMPTS = 20;

/** The first of some free ports. They are above the fixed ports of other tests, and below those that the system hands out. */
export async function freeRange(count: number): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    try {
      return (await portsFrom(randomInt(26_000, 32_000), count))[0];
    } catch (error) {
      if (attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
