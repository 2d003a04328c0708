/** One validator of a built release, in a home of its own. Its clock is in the past, so that the stored deadlines are always the same. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';

/** test/compatibility/released-home.ts starts the home again nine minutes later. */
const START_MS = Date.parse('2024-06-03T09:01:00Z');
const WAIT_MS = 60_000;

export async function until(event: string, hasHappened: () => Promise<boolean>): Promise<void> {
  const deadline = Date.now() + WAIT_MS;
  while (!(await hasHappened())) {
    if (Date.now() > deadline) throw new Error(`Waited in vain until ${event}.`);
    await sleep(100);
  }
}

export class ReleasedValidator {
  readonly tokens: Record<string, string> = {};
  readonly #program: string;
  readonly #home: string;
  readonly #options: { cwd: string; env: NodeJS.ProcessEnv };
  #child: ChildProcess | undefined;
  #url = '';

  constructor(program: string, folder: string, home: string, startMs: number = START_MS) {
    this.#program = program;
    this.#home = home;
    // No other variable is passed on, because it could be a setting.
    const env = {
      PQ_PASSWORD: 'fixture password',
      PQ_PLAIN_GRADIENTS: 'true',
      CLOCK_SHIFT_MS: String(startMs - Date.now()),
      NODE_OPTIONS: `--import=${new URL('../../test/compatibility/shifted-clock.ts', import.meta.url)}`,
    };
    this.#options = { cwd: folder, env };
  }

  /** Runs a command whose words have no blanks, and returns its output. */
  pq(command: string): string {
    return execFileSync(process.execPath, [this.#program, ...command.split(' ')], {
      ...this.#options,
      encoding: 'utf8',
      stdio: 'pipe',
    });
  }

  addClient(name: string, flags: string): void {
    this.tokens[name] = /pq_\w{64}/.exec(this.pq(`clients add ${name} --home ${this.#home} ${flags}`))![0];
  }

  async start(ports: readonly number[], ...flags: string[]): Promise<void> {
    const [own, api] = ports.map((port) => `127.0.0.1:${port}`);
    this.#url = `http://${api}`;
    const args = `start --home ${this.#home} --listen ${own} --advertise ${own} --api ${api}`.split(' ').concat(flags);
    const child = spawn(process.execPath, [this.#program, ...args], { ...this.#options, stdio: 'inherit' });
    this.#child = child;
    await until('the validator is ready', () => {
      if (child.exitCode !== null) throw new Error('The validator has ended. Its log is above.');
      return this.fetch('GET', '/readyz').then(
        ({ ok }) => ok,
        () => false,
      );
    });
  }

  fetch(method: string, path: string, body: string | null = null, client = 'desk'): Promise<Response> {
    const headers = { 'content-type': 'application/json', authorization: `Bearer ${this.tokens[client]}` };
    return fetch(this.#url + path, { method, headers, body });
  }

  async call<Answer>(method: string, request: object, client = 'desk'): Promise<Answer> {
    const response = await this.fetch('POST', `/pq.v1.Decisions/${method}`, JSON.stringify(request), client);
    if (!response.ok) throw new Error(`${method} has failed: ${await response.text()}`);
    return (await response.json()) as Answer;
  }

  async stop(): Promise<void> {
    if (this.#child?.kill()) await once(this.#child, 'exit');
  }
}
