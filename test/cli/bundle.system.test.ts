import { chmodSync, chownSync, globSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { buildIn } from '../support/built-package.ts';
import { releasedProgram } from '../support/released-program.ts';
import { runPq, runProcess } from './members.ts';
import { mainFile } from './program.ts';
import { Running } from './running.ts';

const BUILD = join(mainFile(), '../..');

test('compiled code is kept only in a folder that no other user can write to', async () => {
  const folder = temporaryDirectory();
  const program = await buildIn(folder);
  const cache = join(folder, 'build/cache');
  const keptFiles = async () => {
    const run = await runPq(folder, 'version', program, { NODE_COMPILE_CACHE: undefined });
    expect(run).toMatchObject({ code: 0, stderr: '' });
    return globSync('*/*', { cwd: cache }).length;
  };
  expect(await keptFiles()).toBeGreaterThan(0);
  expect(statSync(cache).mode & 0o777).toBe(0o700);

  rmSync(cache, { recursive: true });
  mkdirSync(cache);
  chmodSync(cache, 0o777);
  expect(await keptFiles()).toBe(0);

  // Only root can give a folder away.
  if (process.getuid() !== 0) return;
  chmodSync(cache, 0o700);
  chownSync(cache, 1000, 1000);
  expect(await keptFiles()).toBe(0);
});

test('each package in the bundle has the text of its licence beside it', () => {
  const code = globSync(join(BUILD, 'command/**/*.js')).map((file) => readFileSync(file, 'utf8'));
  const packages = new Set(code.join('\n').match(/(?<=^\/\/.* node_modules\/)(?:@[\w-]+\/)?[\w-]+/gm));
  expect(packages).toContain('commander');
  const sections = readFileSync(join(BUILD, 'LICENSES.txt'), 'utf8').split('\n== ');
  for (const name of packages)
    expect(
      sections.find((text) => text.startsWith(`${name} `)),
      name,
    ).toMatch(/Copyright|Apache License/i);
});

/** The sources in the chunks that a command loads. */
async function sourcesLoadedBy(words) {
  const folder = temporaryDirectory();
  const hook =
    "process.getBuiltinModule('module').registerHooks({ load: (url, ...[context, next]) => (console.error(url), next(url, context)) });";
  writeFileSync(join(folder, 'hook.mjs'), hook);
  const { stderr } = await runProcess(folder, words, mainFile(), { NODE_OPTIONS: '--import=./hook.mjs' });
  const code = stderr.match(/^file:.*\/command\/.*$/gm).map((url) => readFileSync(new URL(url), 'utf8'));
  return code.join('\n').match(/(?<=^\/\/ )src\/.*/gm);
}

test.for(['start', 'node'])('pq %s loads the core of the validator', async (name) => {
  expect(await sourcesLoadedBy(`${name} --help`)).toContain('src/node/core.ts');
});

test.for(['clients', 'committee', 'decision', 'explain', 'genesis', 'proof', 'report', 'review', 'status', 'testnet'])(
  'pq %s does not load the core of the validator',
  async (name) => {
    expect(await sourcesLoadedBy(`${name} --help`)).not.toContain('src/node/core.ts');
  },
);

test('a stack trace from the bundle names its functions', async () => {
  const { encodeRecord } = await import(pathToFileURL(join(BUILD, 'command/client.js')).href);
  expect(() => encodeRecord({})).toThrow(expect.objectContaining({ stack: expect.stringContaining('encodeRecord') }));
});

test('the bundled command makes keystores with the full cost of scrypt', async () => {
  const folder = temporaryDirectory();
  await runPq(folder, 'init --home a --name a --address localhost:1', mainFile(), { PQ_PASSWORD: 'correct horse' });
  const keystore = JSON.parse(readFileSync(join(folder, 'a/keystore.json'), 'utf8'));
  expect(keystore.crypto.kdf.params.n).toBe(2 ** 17);
});

test('the bundled pq node has the policy id that it has in the last release', async ({ skip }) => {
  const policyOf = async (program) => {
    const folder = temporaryDirectory();
    const [port] = await freePorts(1);
    const node = new Running(`node --node 1 --validators 1 --port ${port} --home a`.split(' '), folder, program);
    onTestFinished(() => node.stop());
    await node.says(/its home is/);
    const { stderr } = await runPq(folder, 'model reload --home a', program);
    return /now has the policy (\w+)/.exec(stderr)[1];
  };
  expect(await policyOf(mainFile())).toBe(await policyOf(releasedProgram(LAST_RELEASE, skip)));
});
