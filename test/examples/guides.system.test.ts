import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startTestNetwork } from '../../src/testing.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { runScript } from './run.ts';

/** The programs in a guide that say what they print. */
const programsOf = (name: string): string[] => {
  const guide = readFileSync(new URL(`../../docs/${name}`, import.meta.url), 'utf8');
  return [...guide.matchAll(/```js\n([\s\S]*?)```/g)]
    .map((match) => match[1]!)
    .filter((code) => /console\.log\(.*\); \/\/ /.test(code));
};

test.each(['library.md', 'applications.md'])('every program of docs/%s runs and prints what it says', async (page) => {
  const network = await startTestNetwork({ validators: 2, api: true });
  onTestFinished(() => network.stop());
  const folder = temporaryDirectory();
  mkdirSync(join(folder, '.pq/testnet'), { recursive: true });
  writeFileSync(join(folder, '.pq/testnet/genesis.json'), JSON.stringify(network.genesis));
  const programs = programsOf(page);
  expect(programs.length).toBeGreaterThan(0);
  for (const [i, code] of programs.entries()) {
    const [first = '', second = ''] = network.urls;
    const here = code
      .replace('127.0.0.1:5001', network.node(0).address)
      .replace('http://127.0.0.1:8101', first)
      .replace('http://127.0.0.1:8102', second);
    writeFileSync(join(folder, `${i}.mjs`), here);
    const said = [...code.matchAll(/console\.log\(.*\); \/\/ (.*)$/gm)].map((match) => match[1]);
    expect((await runScript(`${i}.mjs`, folder)).trimEnd().split('\n')).toEqual(said);
  }
});
