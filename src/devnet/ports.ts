/** Finds ports of the loopback for servers that start later, or start again. */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { UsageError } from '../common/errors.ts';

/** Systems give higher ports to any program that asks, also to an outgoing connection. That could take the port of a stopped server. */
const [FIRST_PORT, END_PORT] = [12_000, 20_000];
const MAX_DRAWS = 1000;

/** Different ports that are free now. No other call gives them out while this process runs, not even in another process. Throws `PORTS_NONE`. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let draws = 0; ports.length < count; draws++) {
    if (draws === count + MAX_DRAWS)
      throw new UsageError(
        'PORTS_NONE',
        `Too few ports from ${FIRST_PORT} to ${END_PORT} are free: stop other networks.`,
      );
    const port = randomInt(FIRST_PORT, END_PORT);
    if ((await reserve(port)) && (await isFree(port))) ports.push(port);
  }
  return ports;
}

/** The UDP port of the same number serves as a lock, which the system releases when this process ends. */
async function reserve(port: number): Promise<boolean> {
  const socket = createSocket('udp4').unref();
  try {
    await once(socket.bind(port, '127.0.0.1'), 'listening');
    return true;
  } catch {
    socket.close();
    return false;
  }
}

/** True when nobody listens on this port of the loopback now. */
export async function isFree(port: number): Promise<boolean> {
  const server = createServer();
  try {
    await once(server.listen(port, '127.0.0.1'), 'listening');
    return true;
  } catch {
    return false;
  } finally {
    await new Promise((resolve) => server.close(resolve));
  }
}

/** Throws `USAGE_PORT`. */
export async function requireFree(port: number): Promise<void> {
  if (await isFree(port)) return;
  const message = `Port ${port} is in use: stop the program that listens there, or give another --first-port. A test network keeps its ports until it is made anew.`;
  throw new UsageError('USAGE_PORT', message, { port });
}
