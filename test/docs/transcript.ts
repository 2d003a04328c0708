/** Reads the `console` blocks of a page, and runs their commands as a reader does: one after another, in one shell. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { onTestFinished } from 'vitest';
import { mainFile } from '../cli/program.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const END = /\n--- exit code (\d+)\n$/;
/** How many of these lines a command prints depends on its speed. */
const PROGRESS = /^ *[█░]+ .*\n/gm;

/** A command ends with its line, unless a quote is open. The lines up to the next command are its output. */
export function stepsOf(page: string): { command: string; shown: string }[] {
  return [...page.matchAll(/```console\n([\s\S]*?)```/g)]
    .flatMap(([, block]) => [...block!.matchAll(/^\$ ((?:[^'\n]|'[^']*')+)\n((?:(?!\$ ).*\n)*)/gm)])
    .map(([, command, shown]) => ({ command: command!, shown: shown! }));
}

/** An ellipsis stands for any text. Ids are random, so the hex digits before one do not count. */
export function patternOf(line: string): RegExp {
  const parts = line.split(/[0-9a-f]*…/);
  return new RegExp(parts.map(RegExp.escape).join('.*'));
}

/** Matches a whole output. A line with only an ellipsis stands for any number of lines. */
export function wholePatternOf(shown: string): RegExp {
  const lines = shown.split('\n').slice(0, -1);
  const sources = lines.map((line) => (line === '…' ? '(?:.*\\n)*' : `${patternOf(line).source}\\n`));
  return new RegExp(`^${sources.join('')}$`);
}

/** A folder that looks like a clone after `npm ci`. Its `pq` is that of the tests, so it needs no build. */
export function freshClone(): string {
  const folder = temporaryDirectory();
  cpSync(join(ROOT, 'examples'), join(folder, 'examples'), {
    recursive: true,
    filter: (path) => !path.slice(ROOT.length).includes('node_modules'),
  });
  for (const [link, target] of [
    ['node_modules/.bin/node', process.execPath],
    ['build/cli/pq.js', mainFile()],
  ] as const) {
    mkdirSync(join(folder, link, '..'), { recursive: true });
    symlinkSync(target, join(folder, link));
  }
  return folder;
}

/** Starts bash in a folder, and returns a function that enters a command. The shell and its background jobs end with the test. */
export function openShell(cwd: string): (command: string) => Promise<{ code: number; output: string }> {
  const shell = spawn('bash', ['-O', 'expand_aliases'], {
    cwd,
    detached: true,
    env: { ...process.env, NO_COLOR: '1' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void process.kill(-shell.pid!, 'SIGKILL'));
  let printed = '';
  shell.stdout.setEncoding('utf8').on('data', (text) => {
    printed += text;
  });
  return async (command) => {
    printed = '';
    shell.stdin.write(`{ ${command}\n} < /dev/null 2>&1; printf '\\n--- exit code %s\\n' $?\n`);
    while (!END.test(printed)) await once(shell.stdout, 'data');
    return { code: Number(END.exec(printed)![1]), output: printed.replace(END, '').replace(PROGRESS, '') };
  };
}
