import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';

/** Listens as the API does. For each line of input, it opens 50 files as the store would, and says whether it could. */
const PROGRAM = `
  import { closeSync, openSync } from 'node:fs';
  import { listen } from '${new URL('../../src/api/listener.ts', import.meta.url)}';
  const { port } = await listen('127.0.0.1', 0, () => undefined);
  console.log(port);
  process.stdin.on('data', () => {
    try {
      Array.from({ length: 50 }, () => openSync('/dev/null')).forEach((fd) => closeSync(fd));
      console.log('ok');
    } catch ({ code }) {
      console.log(code);
    }
  });
`;

test.skipIf(process.platform === 'win32')('connections to the API leave file descriptors for the store', async () => {
  const node = ['ulimit -n 256; exec "$0" --input-type=module -e "$1"', process.execPath, PROGRAM];
  const child = spawn('sh', ['-c', ...node], { stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void child.kill());
  const lines = createInterface({ input: child.stdout });
  const [port] = await once(lines, 'line');
  for (let i = 0; i < 400; i++) {
    const socket = connect(Number(port), '127.0.0.1').on('error', () => undefined);
    onTestFinished(() => void socket.destroy());
    await once(socket, 'connect');
  }
  child.stdin.write('open\n');
  expect(await once(lines, 'line')).toEqual(['ok']);
});
