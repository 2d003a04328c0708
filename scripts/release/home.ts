/** Lets a built release make a home and answer calls. test/compatibility/held-release.ts reads the files. */
import { equal, rejects } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';
import { freePorts } from '../../src/devnet/ports.ts';
import { writeHeldList } from './held-list.ts';
import { writeJudge } from './judge.ts';
import { writeLearner } from './learner.ts';
import { writeLiar } from './liar.ts';
import { writePolicyNote } from './policy-note.ts';
import { CASES, IMPORTED_CARDS, IMPORTS, TABLE_CARDS, VETOED } from './records.ts';
import { ReleasedValidator, until } from './validator.ts';

/** The HTTP routes beside the calls of the API's schema. */
const ROUTES = [
  'GET /',
  'GET /events',
  'GET /events?topics=decision&after=0',
  'GET /events?topics=review',
  'GET /healthz',
  'GET /metrics',
  'GET /openapi.json',
  'GET /page/main.js',
  'GET /readyz',
  'GET /v1/epochs?from=0',
  'GET /v1/genesis',
  'GET /v1/kinds',
  'GET /v1/learned',
  'GET /v1/session',
  'GET /v1/summaries?ids=ID',
  'GET /v1/view',
  'GET /verifier/core.wasm',
  'GET /verifier/verify.js',
  'POST /v1/session',
];

/** The ids of the decided records, by their names. */
type Ids = Record<string, string>;

interface Options {
  /** The built `pq` of the release. */
  readonly program: string;
  readonly out: string;
  /** A new temporary folder. */
  readonly folder: string;
  readonly port: number | undefined;
}

export async function writeHome({ program, out, folder, port }: Options): Promise<void> {
  const save = (name: string, value: unknown): void =>
    writeFileSync(join(out, `${name}.json`), `${JSON.stringify(value)}\n`);
  const ports = port === undefined ? await freePorts(2) : [port, port + 1];
  const alice = found(program, folder, ports[0]!);
  try {
    await alice.start(ports);
    const ids = await makeHistory(alice, folder);
    for (const [name, id] of Object.entries(ids))
      save(name, await alice.call('Get', { id, proof: true, votes: true, signedVotes: true }));
    save('ids', ids);
    save('changing-review', await alice.call('GetReview', { id: ids.changing }));
    save('imports', IMPORTS);
    save('calls', await callsOf(alice, ids));
    save('windows', await windowsOf(alice));
    writeFileSync(join(out, 'routes.txt'), await routesOf(alice, ids.approved!));
    writePeriod(alice, out, folder);
  } finally {
    await alice.stop();
  }
  alice.pq('backup --home alice --out backup');
  writeFileSync(join(out, 'audit.jsonl'), alice.pq('audit --home alice --json'));
  cpSync(join(folder, 'alice/genesis.json'), join(out, 'genesis.json'));
  const { token, ...learner } = await writeLearner(program, folder, ports);
  save('learner', learner);
  const { token: carol, ...judge } = await writeJudge(program, folder, ports);
  save('judge', judge);
  const { token: dave, ...held } = await writeHeldList(program, folder, ports);
  save('held-list', held);
  await writeLiar(program, out, folder, ports);
  const { token: frank, ...noted } = await writePolicyNote(program, folder, ports);
  save('noted-flags', noted);
  save('tokens', { ...alice.tokens, bob: token, carol, dave, frank });
  const packed = ['alice', 'backup', 'keyed.csv', 'keyless.csv', 'bob', 'loans.csv', 'carol', 'dave', 'frank'];
  const archive = execFileSync('tar', ['-cf', '-', ...packed], { cwd: folder, maxBuffer: 2 ** 30 });
  const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };
  writeFileSync(join(out, 'home.tar.br'), brotliCompressSync(archive, { params }));
}

/** Founds a network of one validator. */
function found(program: string, folder: string, port: number): ReleasedValidator {
  mkdirSync(folder);
  const alice = new ReleasedValidator(program, folder, 'alice');
  alice.pq(`init --home alice --name alice --address 127.0.0.1:${port}`);
  alice.pq('genesis create alice/validator.json --chain cards --max-record-bytes 1000000 --out alice/genesis.json');
  cpSync(join(import.meta.dirname, 'files'), folder, { recursive: true });
  for (const name of ['own', 'shared'])
    writeFileSync(join(folder, `alice/${name}.secret`), randomBytes(32).toString('hex'), { mode: 0o600 });
  alice.addClient('desk', '--role propose,read,report,review,metrics --scope all');
  alice.addClient('shop', '--role propose,read --scope own --kinds card');
  return alice;
}

async function makeHistory(alice: ReleasedValidator, folder: string): Promise<Ids> {
  for (const request of IMPORTS) await alice.call('ImportWindows', request);
  for (const table of ['keyed.csv --key order', 'keyless.csv'])
    alice.pq(`windows import ${table} --kind card --label fraud --home alice`);
  const ids: Ids = {};
  for (const [key, { record, decision }] of Object.entries(CASES)) {
    const request = { record: { ...record, key }, wait: '20s' };
    const answer = await alice.call<{ id: string; decision: string }>(
      'Propose',
      request,
      key === 'approved' ? 'shop' : 'desk',
    );
    equal(answer.decision, decision, `The record "${key}" ended ${answer.decision}, and not ${decision}.`);
    ids[key] = answer.id;
  }
  await rejects(alice.call('Propose', { record: VETOED }), /RECORD_VETOED/);
  await object(alice, ids, folder);
  await alice.call('AnswerReview', { id: ids.ruled, answer: 'APPROVE', note: 'The customer has confirmed it.' });
  await until(
    'the ruled record is approved',
    async () => (await alice.call<{ act: string }>('Get', { kind: 'card', key: 'ruled' })).act === 'YES',
  );
  const labels = [{ kind: 'card', key: 'approved', label: 'REJECT' }];
  const { results } = await alice.call<{ results: { published: string[] }[] }>('ReportMany', { labels, publish: true });
  await alice.call('Get', { id: results[0]!.published[0], wait: '20s' });
  return ids;
}

/** A check begins to object to the open payouts. A person overrules it on two of them, and on one also the check whose text changes. */
async function object(alice: ReleasedValidator, ids: Ids, folder: string): Promise<void> {
  writeFileSync(join(folder, 'alice/frozen.txt'), '');
  const objectionsTo = async (id: string): Promise<string[]> => {
    const idsNow = async (): Promise<string[]> => {
      const { causes = [] } = await alice.call<{ causes?: { newId?: string }[] }>('GetReview', { id });
      return causes.flatMap(({ newId }) => newId ?? []);
    };
    await until('the check objects', async () => (await idsNow()).length > 0);
    return idsNow();
  };
  await objectionsTo(ids.objected!);
  for (const id of [ids.changing, ids['changing-overruled']])
    await until('the second check has changed its text', async () =>
      JSON.stringify(await alice.call('GetReview', { id })).includes('text of this check has changed'),
    );
  for (const key of ['overruled', 'changing-overruled']) {
    await alice.call('AnswerReview', { id: ids[key], answer: 'APPROVE', overrule: await objectionsTo(ids[key]!) });
    await until(
      'the overruled record is approved',
      async () => (await alice.call<{ act: string }>('Get', { kind: 'payout', key })).act === 'YES',
    );
  }
}

/** Exports all decisions, and keeps the table that the release's verifier makes of them. */
function writePeriod(alice: ReleasedValidator, out: string, folder: string): void {
  alice.pq('proof --home alice --since 2024-06-03 --out period.jsonl');
  alice.pq('verify period.jsonl --genesis alice/genesis.json --out period.csv');
  writeFileSync(join(out, 'period.jsonl.br'), brotliCompressSync(readFileSync(join(folder, 'period.jsonl'))));
  cpSync(join(folder, 'period.csv'), join(out, 'period.csv'));
}

async function callsOf(alice: ReleasedValidator, ids: Ids): Promise<object[]> {
  const calls: [client: string, method: string, request: object][] = [
    ['desk', 'List', { after: '0' }],
    ['shop', 'List', { after: '0' }],
    ['desk', 'ListReviews', {}],
    ['desk', 'GetReview', { id: ids.ruled }],
    ['desk', 'GetReview', { id: ids.objected }],
    ['desk', 'GetReview', { id: ids.overruled }],
    ['desk', 'Mask', { records: [{ ...CASES.masked!.record, key: 'other' }] }],
  ];
  for (const id of Object.values(ids)) calls.push(['desk', 'Explain', { id }]);
  const answered = [];
  for (const [client, method, request] of calls)
    answered.push({ client, method, request, answer: await alice.call(method, request, client) });
  return answered;
}

async function windowsOf(alice: ReleasedValidator): Promise<object[]> {
  const shown = [];
  for (const card of [...IMPORTED_CARDS, ...TABLE_CARDS]) {
    const request = { kind: 'card', data: { card, shop: 'S-1' }, time: '2024-06-03T09:00:00Z' };
    const { windows } = await alice.call<{ windows: { name: string; value?: number }[] }>('ShowWindows', request);
    shown.push({ request, values: Object.fromEntries(windows.map(({ name, value = null }) => [name, value])) });
  }
  return shown;
}

async function routesOf(alice: ReleasedValidator, id: string): Promise<string> {
  const lines = [];
  for (const route of ROUTES) {
    const [method, path] = route.split(' ') as [string, string];
    const { status, headers, body } = await alice.fetch(method, path.replace('ID', id));
    await body?.cancel();
    lines.push(`${route} ${status} ${headers.get('content-type')?.split(';')[0] ?? ''}`.trim());
  }
  return `${lines.join('\n')}\n`;
}
