import { randomInt } from 'node:crypto';
import { portsFrom } from '../../src/cli/devnet/first-port.ts';

const MAX_ATTEMPTS = 20;

/** The first of some free ports. They are below the ports that the system hands out, so other tests do not take them. */
export async function freeRange(count: number): Promise<number> {
  for (let attempt = 1; ; attempt++) {
    try {
      return (await portsFrom(randomInt(20_000, 30_000), count))[0];
    } catch (error) {
      if (attempt === MAX_ATTEMPTS) throw error;
    }
  }
}
