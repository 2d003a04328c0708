/**
 * Follows guides as a reader does, in a fresh clone. It enters each command of their `console` blocks as it is written, and the command
 * must print exactly what the page shows. Only addresses are replaced, and ids, which the reader copies from an earlier output.
 *
 *   "Save this as `NAME`"      before a block: the block becomes this file
 *   `alice$`                   a terminal of its own. Its reader types a password when asked, and leaves `pq start` running
 *                              until a paragraph before a block says "Press Ctrl-C in Alice's terminal"
 *   `…`                        any text; alone on a line, any lines
 *   `: 12 ms`                  any measured time
 *
 * A command may fail only if its output shows an error, a refusal, a failed test or a newly approved row. `sh` blocks are recipes for the reader's own files, and do not run.
 */
import { spawnSync } from 'node:child_process';
import { cpSync, globSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { readGuide } from './guides.ts';
import { freshClone, openShell, stepsOf, strictestShell, wholePatternOf } from './transcript.ts';

const ROOT = join(import.meta.dirname, '../..');
const BLOCK_AFTER_PARAGRAPH = /(?:^(.+)\n\n)?^```(\w*)\n([\s\S]*?)^```$/gm;
const ADDRESS = /\b\w+\.example:(?:5001|8080)\b|(?<=:|--api |--port |api: )(?:610\d|820\d|8080|4318|9090|16686)\b/g;
const TESTNET_API = /(?<=(?:localhost|127\.0\.0\.1):)810([1-4])\b/g;
const ID = /\b(?:[0-9a-f]{32,}|[0-9a-z]{31})\b(?!…)/g;
const TIME = /: \d+ ms\b/g;
const FAILURE = /^error |^(?:\S+ +)?REFUSED|: expected \w+, got | newly approved\.$/m;
const MAX_ADDRESSES = 16;

/** The clone's programs import the package by its name, as in a real clone. */
function cloneWithPackage() {
  const clone = freshClone();
  const exports = { '.': './src/index.ts', './*': './src/*.ts' };
  writeFileSync(join(clone, 'package.json'), JSON.stringify({ name: 'photon-quasar', type: 'module', exports }));
  symlinkSync(join(ROOT, 'src'), join(clone, 'src'));
  cpSync(join(ROOT, 'python'), join(clone, 'python'), { recursive: true });
  cpSync(join(ROOT, 'deploy'), join(clone, 'deploy'), { recursive: true });
  return clone;
}

const testnetsIn = (clone) =>
  globSync(['.pq/testnet', '.pq/*/.pq/testnet'], { cwd: clone }).map((path) => join(clone, path));

/** A test network takes other ports if the usual ones are in use. */
function apiPortOf(clone, node) {
  const [testnet] = testnetsIn(clone);
  if (testnet === undefined) return undefined;
  return JSON.parse(readFileSync(join(testnet, 'testnet.json'), 'utf8')).apiPorts[node - 1];
}

/** Opens a fresh clone. `read` follows a text in it, and `outputs` has each command's output. The rest is for a test's own steps. */
export async function openClone() {
  const clone = cloneWithPackage();
  onTestFinished(() => {
    for (const path of testnetsIn(clone))
      spawnSync(join(clone, 'pq'), ['testnet', 'stop'], { cwd: join(path, '../..') });
  });
  const ports = await freePorts(MAX_ADDRESSES);
  const addresses = new Map();
  const ids = new Map();
  const terminals = new Map();
  const outputs = new Map<string, string>();

  function localAddress(address) {
    if (!addresses.has(address)) addresses.set(address, `${address.includes(':') ? '127.0.0.1:' : ''}${ports.pop()}`);
    return addresses.get(address);
  }
  const localise = (text) =>
    text
      .replace(ADDRESS, localAddress)
      .replace(TESTNET_API, (port, node) => apiPortOf(clone, node) ?? port)
      .replace(ID, (id) => ids.get(id) ?? id);

  async function terminalOf(name) {
    if (terminals.has(name)) return terminals.get(name);
    const enter = openShell(clone, strictestShell());
    terminals.set(name, enter);
    await enter('export PATH="$PWD:$PATH"');
    if (name !== '') await enter('export PQ_PASSWORD=only-for-this-test');
    return enter;
  }

  async function run(name, { command, shown }) {
    const enter = await terminalOf(name);
    // The clone is installed already.
    if (command === 'npm ci') return;
    if (name !== '' && command.startsWith('pq start ')) {
      await enter(`${localise(command)} > ${name}.log 2>&1 & echo $! > ${name}.pid`);
      // A reader sees the validator start before the next command.
      await enter(`until grep -qs '"STARTED"' ${name}.log || ! kill -0 $!; do sleep 0.2; done`);
      return;
    }
    const newIds = (shown.match(ID) ?? []).filter((id) => !ids.has(id));
    const { source } = wholePatternOf(localise(shown.replace(ID, (id) => ids.get(id) ?? '§').replace(TIME, ': … ms')));
    const pattern = new RegExp(source.replaceAll('§', '([0-9a-z]+)'));
    const { code, output } = await enter(localise(command));
    outputs.set(command, output);
    const match = pattern.exec(output.replace(/[^\n]$/, '$&\n'));
    const isAsShown = match !== null && (code === 0 || FAILURE.test(shown));
    expect.soft(isAsShown ? shown : `${output}(exit code ${code})`, command).toBe(shown);
    if (isAsShown) for (const [i, id] of newIds.entries()) ids.set(id, match[i + 1]);
  }

  async function save(name, text) {
    const enter = await terminalOf('');
    writeFileSync(resolve((await enter('pwd')).output.trim(), name), localise(text));
  }

  async function read(page: string) {
    for (const [, paragraph = '', language, text] of page.matchAll(BLOCK_AFTER_PARAGRAPH)) {
      const [, file] = /[Ss]ave this as `([^`]+)`/.exec(paragraph) ?? [];
      if (file !== undefined) await save(file, text);
      const [, stopped] = /[Pp]ress Ctrl-C in (\w+)'s terminal/.exec(paragraph) ?? [];
      if (stopped !== undefined) await (await terminalOf(stopped.toLowerCase()))('kill $! && wait');
      if (language !== 'console') continue;
      const names = Array.from(text.matchAll(/^(\w*)\$ /gm), ([, name]) => name);
      const steps = stepsOf(`\`\`\`console\n${text.replace(/^\w*\$ /gm, '$ ')}\`\`\``);
      expect(steps, text).toHaveLength(names.length);
      for (const [i, step] of steps.entries()) await run(names[i], step);
    }
  }

  return { clone, outputs, localise, terminalOf, read };
}

/** Later pages continue in the folder and terminals of earlier ones. */
export async function follow(...pages: string[]) {
  const reader = await openClone();
  for (const page of pages) await reader.read(readGuide(page));
  expect(reader.outputs.size).toBeGreaterThan(0);
  return reader;
}
