import { closeSync, openSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

const { waitForLock, unlock } = createRequire(import.meta.url)('fs-native-extensions');

/** `pq testnet start` takes the ports from 8101 if they are free. Tests that run it take turns, so that no two see the same port as free. */
export async function holdTestnetPorts() {
  const fd = openSync(join(tmpdir(), 'pq-testnet-ports.lock'), 'a+');
  await waitForLock(fd);
  onTestFinished(() => {
    unlock(fd);
    closeSync(fd);
  });
}
