/** The interfaces that read or write many records, and the programs that do the same jobs. All paths are in the benchmark's folder. */
import { join } from 'node:path';

export interface Input {
  /** The folder of a built package. */
  readonly build: string;
  readonly table: string;
  readonly model: string;
  /** The API of a validator, for the jobs that need one. */
  readonly url: string;
  readonly python: string;
}

export interface Job {
  readonly name: string;
  readonly shape: 'claims' | 'wide';
  readonly format: string;
  /** Its share of the rows. Slow forms of a table are smaller. */
  readonly share: number;
  /** True if it needs a validator. Its output then differs from run to run. */
  readonly isLive?: boolean;
  /** The job whose records it reads in the validator. */
  readonly needs?: string;
  readonly command: (input: Input) => readonly string[];
  readonly rival?: { readonly name: string; readonly command: Job['command'] };
}

const SHARES: Readonly<Record<string, number>> = { csv: 1, parquet: 1, jsonl: 0.5, xlsx: 0.1 };
const SMALL_SHARE = 0.1;

const own = (file: string): string => join(import.meta.dirname, file);

/** The words TABLE, MODEL and URL stand for the input. */
function pq(words: string): Job['command'] {
  return ({ build, table, model, url }) => {
    const values: Readonly<Record<string, string>> = { TABLE: table, MODEL: model, URL: url };
    return [process.execPath, join(build, 'build/cli/pq.js'), ...words.split(' ').map((word) => values[word] ?? word)];
  };
}

function rivalFor(job: 'score' | 'features' | 'schema'): NonNullable<Job['rival']> {
  return {
    name: job === 'schema' ? 'DuckDB' : 'pandas',
    command: ({ python, table, model }) => [python, own('others.py'), job, table, ...(job === 'score' ? [model] : [])],
  };
}

function forFormats(name: string, words: string, formats: readonly string[], more: Partial<Job> = {}): Job[] {
  return formats.map((format) => {
    const job = { name, shape: 'claims', format, share: SHARES[format]!, command: pq(words), ...more } as const;
    return { ...job, name: `${name}, ${job.shape === 'wide' ? 'wide ' : ''}${format}` };
  });
}

function live(name: string, command: Job['command'], format = 'csv'): Job {
  return { name, shape: 'claims', format, share: SMALL_SHARE, isLive: true, command };
}

const SCORE = 'model score MODEL TABLE';
const MAIN_FORMATS = ['csv', 'parquet'];

export const JOBS: readonly Job[] = [
  ...forFormats('model score', SCORE, Object.keys(SHARES), { rival: rivalFor('score') }),
  ...forFormats('model score', SCORE, MAIN_FORMATS, { rival: rivalFor('score'), shape: 'wide', share: SMALL_SHARE }),
  ...forFormats('rehearse', 'rehearse TABLE --member MODEL', MAIN_FORMATS),
  ...forFormats('schema', 'schema TABLE', [...MAIN_FORMATS, 'jsonl'], { rival: rivalFor('schema') }),
  ...forFormats('model features', 'model features TABLE --input amount --input holder.age', MAIN_FORMATS, {
    rival: rivalFor('features'),
  }),
  ...forFormats('model calibrate', 'model calibrate MODEL TABLE', ['csv']),
  ...forFormats('policy diff', 'policy diff policy policy TABLE', ['csv']),
  ...forFormats('mask table', 'mask table TABLE --key ref --label label --home masking', ['csv'], {
    share: SMALL_SHARE,
  }),
  // These run in this order against one new validator.
  live('windows import', pq('windows import TABLE --key ref --api URL')),
  live('propose', pq('propose TABLE --key ref --label label --genesis genesis.json --api URL')),
  { ...live('decisions', pq('decisions --records --api URL')), needs: 'propose' },
  { ...live('report', pq('report TABLE --key ref --label label --api URL')), needs: 'propose' },
  live(
    'TypeScript client',
    ({ build, url, table }) => [process.execPath, own('client.ts'), build, url, 'genesis.json', table],
    'jsonl',
  ),
  live('Python client', ({ python, url, table }) => [python, own('client.py'), url, 'genesis.json', table], 'jsonl'),
];
