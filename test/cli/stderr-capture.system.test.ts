import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../node/temporary.ts';

const source = (path) => JSON.stringify(new URL(`../../src/${path}`, import.meta.url).href);
const START = `import { writeSync } from 'node:fs';
const { captureStderr } = await import(${source('cli/operator/stderr-capture.ts')});
const log = captureStderr('.', (line) => console.log(JSON.stringify(line)));`;
const WRITE = `const { openLmdb } = await import(${source('store/lmdb-open.ts')});
try {
  const root = openLmdb('data');
  root.transactionSync(() => void root.put(Buffer.from('key'), Buffer.alloc(100)));
} catch {
  log({ code: 'FAILED' });
}`;

/** Runs a script whose two streams share one file, and returns the lines of that file. */
function logOf(cwd, script, limit = 'unlimited') {
  const command = `ulimit -f ${limit}; exec "$0" --input-type=module -e "$1" >> log 2>&1`;
  spawnSync('sh', ['-c', command, process.execPath, `${START}\n${script}`], { cwd, timeout: 30_000 });
  return readFileSync(join(cwd, 'log'), 'utf8')
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

test('each line of a log file is JSON when the database cannot grow', () => {
  const folder = temporaryDirectory();
  logOf(folder, `${WRITE} log({ code: 'WRITTEN' });`);
  // The limit is in units of 512 bytes, and leaves room only for the first two pages.
  expect(logOf(folder, WRITE, '16')).toMatchObject([
    { code: 'WRITTEN' },
    { code: 'STDERR', message: expect.stringContaining('Write error') },
    { code: 'FAILED' },
  ]);
});

test('text on stderr becomes lines of the log, also the last words of a killed process', () => {
  const folder = temporaryDirectory();
  logOf(
    folder,
    `writeSync(2, 'native'); log({ message: 'own' }); writeSync(2, 'last'); process.kill(process.pid, 'SIGKILL');`,
  );
  const messages = logOf(folder, `console.error('error CODE: text');`).map(({ message }) => message);
  expect(messages).toEqual(['native', 'own', 'An earlier process wrote: last', 'error CODE: text']);
});

test('an error of the program keeps its code in the log', () => {
  const lines = logOf(temporaryDirectory(), `console.error('error STORE_LOCKED: text'); console.error('other');`);
  expect(lines).toMatchObject([{ level: 'error', code: 'STORE_LOCKED' }, { code: 'STDERR' }]);
});
