/**
 * Lets a built release train a model with hidden layers and local steps in the home `bob` of a second network, and amend its terms.
 * The amendment adds the model `added`. Its operator has agreed to train it, and it has not learned yet.
 * One published label has reached both models.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ReleasedValidator, until } from './validator.ts';

/** `pq learn --deep` takes local steps only on a table of this size. */
const ROWS = 4_000;
const ROUNDS = 3;
const AMENDED_BYTES = 200_000;
const AMENDMENT = `--keep-records 120d --max-record-bytes ${AMENDED_BYTES} --shared-model bob/added.json`;
const RECORD = { kind: 'loan', data: { income: 10, debt: 20, years: 3 } };

/** A loan is bad if exactly one of two values is high. */
function loans(): string {
  const rows = Array.from({ length: ROWS }, (_, i) => {
    const income = (i * 37) % 101;
    const debt = (i * 53) % 103;
    return [income, debt, i % 30, Number(income > 70 !== debt > 70)].join();
  });
  return `income,debt,years,label\n${rows.join('\n')}\n`;
}

interface Learned {
  readonly token: string;
  readonly record: object;
  /** The record's score. */
  readonly p: number;
  /** The output of `pq hallucinations --json`. */
  readonly states: readonly object[];
  /** The id of the record, which was decided before the amendment. */
  readonly id: string;
  /** The terms in the output of `pq status --json`. */
  readonly terms: object;
  /** The ids of the proposals that have published the record's label. */
  readonly published: readonly string[];
}

export async function writeLearner(program: string, folder: string, ports: readonly number[]): Promise<Learned> {
  const bob = new ReleasedValidator(program, folder, 'bob');
  writeFileSync(join(folder, 'loans.csv'), loans());
  bob.pq(`init --home bob --name bob --address 127.0.0.1:${ports[0]}`);
  // The nodes of this command do not inherit the shifted clock, so it runs on the real one.
  for (const flags of ['--deep --out bob/learned.json', '--name added --out bob/added.json']) {
    const learn = `learn loans.csv --kind loan --members 1 --rounds 20 ${flags}`;
    execFileSync(process.execPath, [program, ...learn.split(' ')], { cwd: folder, env: {}, stdio: 'pipe' });
  }
  bob.pq('genesis create bob/validator.json --chain loans --shared-model bob/learned.json --out bob/genesis.json');
  writeFileSync(join(folder, 'bob/config.yaml'), 'models: [home:learned.json]\n');
  bob.addClient('desk', '--role propose,read,report,review --scope all');
  const statesOf = (): { round: number }[] => JSON.parse(bob.pq('hallucinations --home bob --json'));
  try {
    await bob.start(ports, '--learn', 'loans.csv');
    await until('the model has learned', async () => statesOf().some(({ round }) => round >= ROUNDS));
    await bob.stop();
    await bob.start(ports);
    const { id } = await bob.call<{ id: string }>('Propose', { record: RECORD, wait: '20s' });
    const { p } = await bob.call<{ p: number }>('Explain', { id });
    for (const step of ['approve', 'propose']) bob.pq(`committee ${step} --home bob ${AMENDMENT}`);
    const termsOf = (): { maxRecordBytes: number } => JSON.parse(bob.pq('status --home bob --json')).terms;
    await until('the terms are amended', async () => termsOf().maxRecordBytes === AMENDED_BYTES);
    const report = { labels: [{ id, label: 'APPROVE' }], publish: true };
    const { results } = await bob.call<{ results: { published: string[] }[] }>('ReportMany', report);
    const { published } = results[0]!;
    for (const each of published) await bob.call('Get', { id: each, wait: '20s' });
    return { token: bob.tokens.desk!, record: RECORD, p, states: statesOf(), id, terms: termsOf(), published };
  } finally {
    await bob.stop();
  }
}
