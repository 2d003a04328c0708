/** The option `--first-port`: a development network takes consecutive ports of the loopback, in place of any free ones. */

import { UsageError } from '../../common/errors.ts';
import { requireFree } from '../../devnet/ports.ts';
import { integer } from '../options.ts';

/** Lower ports need privileges. */
const MIN_PORT = 1024;
const MAX_PORT = 65_535;

/** The arguments of commander's `option`. */
export function firstPortOption(description: string) {
  return ['--first-port <port>', description, integer('first-port', MIN_PORT, MAX_PORT)] as const;
}

/** `count` consecutive ports that are free at the moment. Throws `USAGE_PORT`. */
export async function portsFrom(first: number, count: number): Promise<number[]> {
  if (first + count - 1 > MAX_PORT) {
    const message = `This network needs ${count} ports: give a --first-port of at most ${MAX_PORT - count + 1}.`;
    throw new UsageError('USAGE_PORT', message, { first, count });
  }
  const ports = Array.from({ length: count }, (_, i) => first + i);
  for (const port of ports) await requireFree(port);
  return ports;
}
