import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { openSigner } from '../../src/signer/home.ts';
import { remoteSigner } from '../../src/signer/remote-signer.ts';
import { serve } from '../../src/signer/server.ts';

export const PLUGIN = { plugin: fileURLToPath(new URL('fixtures/plugin.mjs', import.meta.url)) };

/** Runs the signer of a home in this process, until `stop` or the end of the test. */
export async function serveHome(home: string, source: Awaited<ReturnType<Parameters<typeof openSigner>[1]>> = PLUGIN) {
  const address = `unix:${join(home, 'socket')}` as const;
  const { guard, close } = await openSigner(home, async () => source);
  const stopServing = await serve(guard, { listen: address, onFailure: () => undefined });
  let stopped: Promise<void> | undefined;
  const stop = () => (stopped ??= stopServing().then(close));
  const signer = remoteSigner(address, undefined, guard.publicKey);
  onTestFinished(() => stop().then(signer.close));
  return { address, guard, signer, stop };
}
