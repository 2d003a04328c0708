import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freeRange } from '../cli/free-range.ts';
import { rowsOf, runPq } from '../cli/members.ts';
import { installed } from '../deploy/programs.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const EXAMPLE = join(import.meta.dirname, '../../examples/likeness');

test('the recipe for likeness rejects reworded scams, and approves no long text', {
  timeout: 600_000,
}, async (context) => {
  const python = installed(context, 'python-likeness', 'likeness');
  const folder = temporaryDirectory();
  cpSync(EXAMPLE, folder, { recursive: true });
  const page = readFileSync(join(folder, 'README.md'), 'utf8');
  expect(page).toContain(execFileSync(python, ['build.py', 'scams.csv', 'scams'], { cwd: folder, encoding: 'utf8' }));
  const shown = rowsOf(/^line,p,verdict\n(?:\d,.*\n)+/m.exec(page)[0]);
  const scored = rowsOf((await runPq(folder, 'model score scams tests.csv')).stdout);
  expect(scored.map(({ p }) => Number(p))).toEqual(shown.map(({ p }) => expect.closeTo(Number(p), 4)));
  expect(await runPq(folder, 'policy test .')).toMatchObject({ code: 0, stdout: '4 of 4 tests have passed.\n' });

  const home = temporaryDirectory();
  onTestFinished(async () => void (await runPq(home, 'testnet stop')));
  const start = `testnet start --validators 1 --policy ${folder} --first-port ${await freeRange(2)}`;
  expect(await runPq(home, start)).toMatchObject({ code: 0 });
  const harmless = 'The meeting has moved to Tuesday morning. ';
  const scam = 'Reply with your password to open your locked account.';
  writeFileSync(join(home, 'new.csv'), ['text', harmless, scam, harmless.repeat(40) + scam].join('\n'));
  const acts = rowsOf((await runPq(home, 'propose new.csv --kind message')).stdout).map(({ act }) => act);
  expect(acts).toEqual(['YES', 'NO', expect.not.stringMatching('YES')]);
});
