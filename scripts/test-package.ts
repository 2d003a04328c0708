/**
 * The package as a user gets it: `node scripts/test-package.ts TARBALL|--git`. Installs the tarball in an empty project, without flags and as
 * behind a firewall. With `--git`, it installs the last commit by its git URL instead, which takes longer because npm builds it. The
 * package's core must have the same bytes as the core in build/, and the package must run an ONNX model. Then a network decides one
 * proposal. Half of its validators run on the oldest Node.js that is supported, half on the one that runs this script; a quorum needs
 * both. Exits with 1 if a step fails.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { freePorts } from '../src/devnet/ports.ts';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
const VALIDATORS = 4;
const READY_MS = 60_000;
/** Nothing listens at a free port, so the install script of ONNX Runtime fails as it does behind a firewall. */
const NO_DOWNLOADS = { GLOBAL_AGENT_HTTPS_PROXY: `http://127.0.0.1:${(await freePorts(1))[0]}` };

const [given = '--git'] = process.argv.slice(2);
const folder = mkdtempSync(join(tmpdir(), 'pq-package-'));
const project = join(folder, 'project');
const pq = join(project, 'node_modules/photon-quasar/build/cli/pq.js');
const nodes: ChildProcess[] = [];

/** What `npm run` tells its children about this repository must not reach an npm that works elsewhere. */
const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !/^npm_|^INIT_CWD$/i.test(name)));

function npm(cwd: string, args: readonly string[], extra: Readonly<Record<string, string>> = {}): string {
  const options = { cwd, env: { ...environment, ...extra }, encoding: 'utf8' } as const;
  return execFileSync('npm', [...args, '--no-audit', '--no-fund'], {
    ...options,
    stdio: ['ignore', 'pipe', 'inherit'],
  });
}

function check(holds: boolean, what: string): void {
  if (!holds) throw new Error(what);
  console.log(`ok: ${what}`);
}

/** The oldest version that package.json names, from the registry. */
function oldestNode(): string {
  const { engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { engines: { node: string } };
  const home = join(folder, 'oldest');
  mkdirSync(home);
  writeFileSync(join(home, 'package.json'), '{}');
  npm(home, ['install', `node@${engines.node.replace('>=', '')}.0`]);
  return join(home, 'node_modules/.bin/node');
}

function install(source: string): void {
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }');
  npm(project, ['install', source], NO_DOWNLOADS);
}

/** npm has compiled the package's core from nothing and in another folder, so equal bytes show that the build is reproducible. */
function compareCores(): void {
  npm(ROOT, ['run', '--silent', 'build:wasm']);
  for (const file of ['build/core.wasm', 'build/core.scalar.wasm']) {
    const packed = readFileSync(join(project, 'node_modules/photon-quasar', file));
    check(packed.equals(readFileSync(join(ROOT, file))), `two builds of ${file} have the same bytes`);
  }
}

/** Scores two orders with the example model. Returns the number of lines that speak of WebAssembly. */
function fallbackLines(): number {
  const args = [pq, 'model', 'score', 'examples/fraud.onnx', '-'];
  const input = 'amount,country\n50,DE\n5000,DE\n';
  const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, input, encoding: 'utf8' });
  if (!/APPROVE\n.*REJECT\n$/.test(stdout)) throw new Error(`no scores: ${stdout}${stderr}`);
  return stderr.split('\n').filter((line) => line.includes('MODEL_WASM')).length;
}

async function decide(versions: readonly string[]): Promise<void> {
  const ports = await freePorts(VALIDATORS);
  const network = ['--validators', String(VALIDATORS)];
  for (const [i, port] of ports.entries()) {
    const args = [
      'node',
      '--node',
      String(i + 1),
      '--port',
      String(port),
      '--peer',
      `localhost:${ports[0]}`,
      ...network,
    ];
    nodes.push(spawn(versions[i % versions.length]!, [pq, ...args], { cwd: project, stdio: 'ignore' }));
  }
  const client = ['client', '--endpoint', `localhost:${ports[0]}`, ...network, '--file', '-', '--json'];
  const deadline = performance.now() + READY_MS;
  for (;;) {
    const run = spawnSync(versions[0]!, [pq, ...client], { cwd: project, input: 'github.com\n', encoding: 'utf8' });
    if (run.status === 0) {
      check(
        run.stdout.includes('"APPROVED"'),
        `a network on ${versions.length} versions of Node.js decides a proposal`,
      );
      return;
    }
    if (performance.now() > deadline) throw new Error(`no decision: ${run.stderr}`);
    await delay(500);
  }
}

async function examineHome(oldest: string): Promise<void> {
  const options = { cwd: project, env: { ...environment, PQ_PASSWORD: 'correct horse' }, encoding: 'utf8' } as const;
  const run = (...args: string[]): string => spawnSync(oldest, [pq, ...args, '--home', 'alice'], options).stdout;
  const [port] = await freePorts(1);
  run('init', '--name', 'alice', '--address', `localhost:${port}`);
  check(/^well +signer$/m.test(run('doctor')), 'pq doctor finds that the oldest Node.js signs with OpenSSL');
}

/** Some libraries are loaded only when a file needs them, so no other step shows that they are installed and work. */
function loadOnDemand(oldest: string): void {
  const [tables, models] = [join(ROOT, 'test/tables/fixtures'), join(ROOT, 'test/agent/fixtures/exports')];
  const commands = [
    ['features', join(tables, 'loans.xlsx')],
    ['features', join(tables, 'zstd.parquet')],
    ['score', join(models, 'text.onnx'), join(models, 'text.csv'), '--expect', 'python_p'],
  ];
  for (const args of commands) execFileSync(oldest, [pq, 'model', ...args], { cwd: project, stdio: 'pipe' });
  console.log('ok: the oldest Node.js reads xlsx and Parquet, and runs a model with a tokenizer');
}

/** Also when a step failed or was interrupted. */
async function cleanUp(): Promise<void> {
  for (const node of nodes) {
    if (node.exitCode !== null || node.signalCode !== null) continue;
    node.kill('SIGKILL');
    await once(node, 'exit');
  }
  rmSync(folder, { recursive: true, force: true });
}

for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.on(signal, () => void cleanUp().then(() => process.exit(1)));
try {
  install(given === '--git' ? `git+${pathToFileURL(ROOT)}` : resolve(given));
  compareCores();
  check(fallbackLines() === 1, 'without the native ONNX Runtime, a model runs on WebAssembly, and one line says so');
  const oldest = oldestNode();
  await examineHome(oldest);
  loadOnDemand(oldest);
  await decide([oldest, process.execPath]);
  npm(project, ['install', '--ignore-scripts']);
  check(fallbackLines() === 0, 'the command that the line names adds the native ONNX Runtime');
} finally {
  await cleanUp();
}
