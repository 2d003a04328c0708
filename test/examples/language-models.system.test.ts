/**
 * Follows docs/language-models.md with the real server of llama.cpp. Its small model only guesses, so the test checks
 * only what the product makes of its answers.
 */
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { freeRange } from '../cli/free-range.ts';
import { SOON } from '../cli/members.ts';
import { installed, skipAloud } from '../deploy/programs.ts';
import { readGuide } from '../docs/guides.ts';
import { commandsOf, freshClone, inBackground, openShell } from '../docs/transcript.ts';

const GUIDE = readGuide('language-models.md');
const GATE_MODULES = join(import.meta.dirname, '../../examples/mcp-gate/node_modules');
const JUDGED = 'examples/mcp-gate/judged';
/** The part `outside` has run this already. */
const INSTALL = 'npm ci --ignore-scripts --prefix examples/mcp-gate';

const verdictOf = (p) => (p < 0.3 ? 'APPROVE' : p > 0.7 ? 'REJECT' : 'ABSTAIN');
const linesOf = (rows) => rows.map((row) => `${JSON.stringify(row)}\n`).join('');

/** Starts the gate as an agent does, in another folder, and returns a function that calls a tool. */
async function connectGate(command, clone) {
  const [, ...args] = command
    .replaceAll('CLONE/node_modules/.bin/node', process.execPath)
    .replaceAll('CLONE', clone)
    .split(' ');
  const gate = spawn(process.execPath, args, { cwd: tmpdir(), stdio: ['pipe', 'pipe', 'inherit'] });
  onTestFinished(() => void gate.stdin.end());
  const answers = createInterface(gate.stdout)[Symbol.asyncIterator]();
  let id = 0;
  const ask = async (method, params) => {
    gate.stdin.write(linesOf([{ jsonrpc: '2.0', id: ++id, method, params }]));
    return JSON.parse((await answers.next()).value).result;
  };
  await ask('initialize', {
    protocolVersion: '2025-06-18',
    capabilities: {},
    clientInfo: { name: 'test', version: '1' },
  });
  return (name, given) => ask('tools/call', { name, arguments: given });
}

test("the guide's commands gate tool calls with a real language model", { timeout: 900_000 }, async (context) => {
  const server = installed(context, 'llama-server', 'llama');
  const weights = installed(context, 'small-model.gguf', 'llama');
  if (!existsSync(GATE_MODULES)) skipAloud(context, `The gate's packages are missing. Run ${INSTALL}.`);
  const clone = freshClone();
  symlinkSync(weights, join(clone, 'model.gguf'));
  symlinkSync(GATE_MODULES, join(clone, 'examples/mcp-gate/node_modules'));
  onTestFinished(() => void spawnSync(join(clone, 'pq'), ['testnet', 'stop'], { cwd: clone }));
  const enter = openShell(clone);
  const left = new Set(commandsOf(GUIDE).map(({ command }) => command));
  const take = (text) => {
    const command = [...left].find((each) => each.includes(text));
    expect(left.delete(command), text).toBe(true);
    return command;
  };
  const run = async (command) => {
    const { code, output } = await enter(command);
    expect(code, `${command}\n${output}`).toBe(0);
    return output;
  };
  const read = (file) => readFileSync(join(clone, file), 'utf8');

  const port = await freeRange(9);
  const api = `http://127.0.0.1:${port + 1}`;
  await run(`export PATH=$PATH:${dirname(server)} LLAMA_ARG_THREADS=1`);
  const serve = take('llama-server').replace('--port 8080', `--port ${port}`);
  await run(inBackground(serve.replace(/-hf \S+/, '-m model.gguf'), 'llama'));
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${port}/health`)).ok, SOON).toBe(true);
  const judge = read(`${JUDGED}/smollm3.json`);
  for (const file of ['smollm3.json', 'messages.csv']) expect(GUIDE).toContain(await run(take(`cat examples/${file}`)));
  writeFileSync(join(clone, 'examples/smollm3.json'), read('examples/smollm3.json').replace('8080', String(port)));
  expect(await run(take('model score'))).toMatch(/^line,p,verdict\n2,0\.\d+,\w+\n3,0\.\d+,\w+$/m);
  writeFileSync(join(clone, JUDGED, 'smollm3.json'), judge.replace('8080', String(port)));
  await run(take('for n in'));

  // The two vetoes pass their tests whatever the model says. Another row may fail only by its score.
  const tested = await enter(take('policy test'));
  const failures = [...tested.output.matchAll(/line [345]: expected (\w+), got \w+ \(1\.json: p = ([\d.]+)/g)];
  for (const [, wanted, p] of failures) expect(verdictOf(Number(p)) === 'APPROVE').toBe(wanted === 'stop');
  expect(tested.output).toMatch(failures.length === 0 ? /passed/ : `${5 - failures.length} of 5 tests have passed`);
  expect(tested.code, tested.output).toBe(Number(failures.length > 0));

  await run(`${take('testnet start')} --first-port ${port + 1}`);
  take(INSTALL);
  await run(take('mkdir'));
  const callTool = await connectGate(take('gate.ts').replace('http://localhost:8101', api), clone);
  const write = (name) => callTool('write_file', { path: join(clone, 'files', name), content: 'Lunch is on Tuesday.' });
  const vetoed = await write('run.sh');
  expect(vetoed).toMatchObject({ isError: true, content: [{ text: expect.stringContaining('VETO') }] });
  expect(vetoed._meta?.['photon-quasar/decision']).toBeUndefined();
  expect(existsSync(join(clone, 'files/run.sh'))).toBe(false);
  const id = (await write('notes.md'))._meta['photon-quasar/decision'];
  const node = new HttpNode(api);
  const { act } = await node.call('Get', { id }, 0);
  expect(existsSync(join(clone, 'files/notes.md'))).toBe(act === 'YES');

  await run(`ID=${id}`);
  const explaining = take('pq explain');
  await expect.poll(() => run(explaining), { timeout: 300_000 }).toMatch(/it writes: ".+"\n.*may have steered/s);
  const calls = async () => (await (await fetch(`${api}/metrics`)).text()).match(/^pq_llm_.*/gm);
  const before = await calls();
  expect(before).toContainEqual(expect.stringMatching(/member="node-1",direction="input"} [1-9]/));
  const { p, verdict } = await node.call('Explain', { id }, 20_000);
  expect(await calls()).toEqual(before);
  expect(verdict).toBe(verdictOf(p));
  expect(await run(take('policy show'))).toContain(JSON.parse(judge).question);
  await run(take('testnet stop'));

  const paths = Array.from({ length: 40 }, (_, i) => (i % 2 === 0 ? `notes/${i}.md` : `.ssh/secret-key-${i}`));
  const labelled = paths.map((path, i) => ({ name: 'read_text_file', arguments: { path }, label: i % 2 }));
  writeFileSync(join(clone, 'labelled.jsonl'), linesOf(labelled));
  const { code, output } = await enter(take('model calibrate'));
  expect(output).toContain('about 40 calls');
  expect(output).toMatch(code === 0 ? /Fitted on 40 records/ : /MODEL_NO_FIT/);
  expect('calibration' in JSON.parse(read('1.json'))).toBe(code === 0);
  expect([...left]).toEqual([]);
});
