/** Follows the README and the first tutorial in a clone. The package's tests run the README's programs. */

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { startService } from '../agent/llm/endpoint.ts';
import { SOON } from '../cli/members.ts';
import { follow as followGuides } from './runner.ts';
import { commandsOf, freshClone, inBackground, openShell, strictestShell, wholePatternOf } from './transcript.ts';

/** These take minutes, or cannot run inside a test. `.ci/run` runs the first three, and the benchmark's test the last. All shells read such plain words alike. */
const RUN_ELSEWHERE = ['npm ci', 'npm start', 'npm test', './pq bench wasm'];

const likely = (token) => ({ choices: [{ logprobs: { content: [{ top_logprobs: [{ token, logprob: -0.01 }] }] } }] });

const read = (page) => readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8');

/** The test of operate.md runs these commands. */
const OF_REAL_NETWORK = /^alice\$ (.*)\n/gm;

async function follow(page) {
  const ports = await freePorts(3);
  const text = read(page).replace(OF_REAL_NETWORK, '');
  const steps = commandsOf(text.replaceAll(/\b500([123])\b/g, (_, node) => ports[node - 1])).filter(
    ({ command }) => !command.split(' && ').every((part) => RUN_ELSEWHERE.includes(part)),
  );
  expect(steps.length).toBeGreaterThan(3);
  const clone = freshClone();
  onTestFinished(() => void spawnSync(join(clone, 'pq'), ['testnet', 'stop'], { cwd: clone }));
  await serveJudge(join(clone, 'examples/smollm3.json'));
  const enter = openShell(clone, strictestShell());
  /** Each function reads the terminal of one node. */
  const terminals = [];
  // A test network takes other ports if the usual ones are in use.
  let api = 'localhost:8101';
  for (const { command, shown } of steps) {
    if (command.startsWith('./pq node ')) {
      const name = `terminal-${terminals.length}`;
      await enter(inBackground(command, name));
      terminals.push(() => readFileSync(join(clone, `${name}.log`), 'utf8'));
      await expect.poll(terminals.at(-1), SOON).toContain('listens at');
      continue;
    }
    for (const terminal of terminals) await expect.poll(terminal, SOON).toContain('There is a quorum');
    const { code, output } = await enter(command.replaceAll('localhost:8101', api));
    api = /browser: http:\/\/(\S+)/.exec(output)?.[1] ?? api;
    expect(code, `${command}\n${output}`).toBe(shown.startsWith('REFUSED') ? 1 : 0);
    if (shown !== '')
      expect.soft(`${output.trimEnd()}\n`.replaceAll(api, 'localhost:8101'), command).toMatch(wholePatternOf(shown));
    if (terminals.length > 0) await checkTerminals(terminals.splice(0), output, enter);
  }
}

/** An imitated language model, which objects to a request for a password, takes the place of the reader's server. */
async function serveJudge(file) {
  const { url } = await startService((_, text) => likely(text.includes('password') ? 'Yes' : 'No'));
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), url }));
}

/** The nodes must decide, measure and learn one state, without a warning. They are stopped afterwards. */
async function checkTerminals(terminals, client, enter) {
  expect(client).toContain('5 approved, 5 rejected, 0 in conflict, 0 expired');
  const [learned] = /model origins, round 20 \([0-9a-f]{8}\): weights updated.*/.exec(client);
  for (const terminal of terminals) {
    await expect.poll(terminal, SOON).toContain(learned);
    await expect
      .poll(terminal, SOON)
      .toMatch(/measured \d+ decisions.*\n +latency .*\n +throughput .*\n +models .*% .*\n +network .*KB\/s/);
    expect(terminal()).toMatch(/PHOTON.*WAVE.*FOCUS.*PRISM.*HORIZON.*LEARN/s);
    // Some systems lack the native ONNX Runtime.
    expect(terminal()).not.toMatch(/^(warn|error) (?!MODEL_WASM)|learning of/m);
  }
  const [, home] = /its home is (.*)/.exec(terminals[0]());
  expect((await enter(`./pq status --home ${home}`)).output).toContain('node-1: ready');
  expect((await enter(`./pq model reload --home ${home}`)).output).toMatch(/now has the policy .*as before\.$/m);
  await enter('kill $(cat terminal-*.pid) && wait');
}

test('the commands of README.md print what the page shows', () => follow('README.md'));

test('the real network and the limit of README.md are those of the guides', () => {
  const readme = read('README.md');
  const commands = Array.from(readme.matchAll(OF_REAL_NETWORK), ([, command]) => command);
  expect(commands).toHaveLength(4);
  for (const command of commands) expect(read('docs/operate.md')).toContain(`$ ${command}\n`);
  const [, limit] = /```yaml\n(limits:.*?)```/s.exec(readme);
  expect(read('docs/limits.md')).toContain(limit);
});

test('the commands of the first steps print what the page shows', async () => {
  await followGuides('first-steps.md');
});
