/** A folder with the tables, models and policies of the benchmark, in which its programs run. */
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseJson } from '../../src/common/json.ts';
import { RecordsNetwork } from '../consensus/records/network.ts';
import { THIS_BUILD } from '../pace/setup.ts';
import type { Job } from './jobs.ts';

export interface Usage {
  /** CPU time of all its processes. */
  readonly seconds: number;
  /** The highest resident size of its largest process. */
  readonly mb: number;
  /** Of its standard output. */
  readonly hash: string;
}

const PQ = join(THIS_BUILD, 'build/cli/pq.js');
const RULES = [{ when: 'amount > 1e9', verdict: 'reject' }, { otherwise: 'approve' }];
const WINDOWS = {
  count: { by: 'holder.id', over: '7d', value: 'count' },
  reported: { by: 'holder.id', over: '7d', value: 'reported' },
};

export class Workplace {
  readonly #folder: string;
  readonly #python: string;

  constructor(folder: string, python: string) {
    this.#folder = folder;
    this.#python = python;
    this.#write('windows.json', { kind: 'claim', time: 'time', late: 'any', windows: WINDOWS });
    mkdirSync(join(folder, 'policy'));
    this.#write('policy/config.yaml', { rules: { claim: RULES } });
    const init = [PQ, 'init', '--home', 'masking', '--name', 'masking', '--address', '127.0.0.1:6101'];
    execFileSync(process.execPath, init, this.#optionsFor(THIS_BUILD));
    const properties = { amount: { type: 'number' }, cause: { type: 'string' }, time: { type: 'string' } };
    this.#write('masking/schema.json', { type: 'object', properties, additionalProperties: false });
    for (const name of ['own', 'shared'])
      writeFileSync(join(folder, 'masking', name), randomBytes(32).toString('hex'), { mode: 0o600 });
    this.#write('masking/config.yaml', {
      schemas: { 'masked.claim': 'home:schema.json' },
      masks: {
        'masked.claim': { open: ['amount'], shared: ['cause'], secret: 'home:own', sharedSecret: 'home:shared' },
      },
    });
  }

  /** Writes the tables of these jobs. `rows`: those of a job with the share 1. */
  generate(jobs: readonly Job[], rows: number): void {
    for (const [, same] of Map.groupBy(jobs, ({ shape, share }) => `${shape} ${share}`)) {
      const formats = new Set(same.flatMap((job) => (existsSync(this.#tableOf(job, rows)) ? [] : job.format)));
      const args = [this.#folder, same[0]!.shape, String(Math.round(same[0]!.share * rows)), ...formats];
      execFileSync(this.#python, [join(import.meta.dirname, 'tables.py'), ...args], this.#optionsFor(THIS_BUILD));
    }
  }

  /** Throws if the program fails. */
  run(
    job: Job,
    command: Job['command'],
    { build, rows, url = '' }: { build: string; rows: number; url?: string },
  ): Usage {
    const table = this.#tableOf(job, rows);
    const args = command({ build, table, model: `${job.shape}.onnx`, url, python: this.#python });
    const { status, stdout, stderr, output } = spawnSync(
      this.#python,
      [join(import.meta.dirname, 'usage.py'), ...args],
      {
        ...this.#optionsFor(build),
        stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
        maxBuffer: 2 ** 30,
      },
    );
    // `pq propose` ends with 1 if a row is not approved.
    if (status !== 0 && !(job.name === 'propose' && status === 1)) throw new Error(`${job.name} has failed: ${stderr}`);
    return { ...(parseJson(String(output[3])) as Usage), hash: createHash('sha256').update(stdout).digest('hex') };
  }

  /** Runs `work` with a new validator of a build. Its CPU time is not counted. */
  withValidator(build: string, firstPort: number | undefined, work: (url: string) => void): Promise<void> {
    const settings = ['--windows', join(this.#folder, 'windows.json')];
    const options = { pq: join(build, 'build/cli/pq.js'), validators: 1, firstPort, settings };
    const model = join(this.#folder, 'claims.onnx');
    return RecordsNetwork.run({ ...options, model, genesis: ['--keep-records', '40d'] }, async (network) => {
      this.#write('genesis.json', network.genesis);
      work(`http://127.0.0.1:${network.ports[0]}`);
    });
  }

  #tableOf({ shape, share, format }: Job, rows: number): string {
    return join(this.#folder, `${shape}-${Math.round(share * rows)}.${format}`);
  }

  #optionsFor(build: string): { cwd: string; env: NodeJS.ProcessEnv } {
    const own = { PYTHONPATH: join(build, 'python/src'), OMP_NUM_THREADS: '1', PQ_PASSWORD: 'only for the benchmark' };
    return { cwd: this.#folder, env: { ...process.env, ...own } };
  }

  #write(file: string, content: unknown): void {
    writeFileSync(join(this.#folder, file), JSON.stringify(content));
  }
}
