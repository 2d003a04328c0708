/** An audit of a period, at four validators with a home and a process each. */
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { rowsOf as rowsIn, SOON, startMembers } from './members.ts';

/** A score of -5 approves, 5 rejects, and 0 abstains. */
const MODEL = { input: ['score'], weights: [1], bias: 0 };
const PROPERTIES = {
  loan: { ref: { type: 'string' }, score: { type: 'number' }, note: { type: 'string' } },
  'masked.card': { ref: { type: 'string' }, amount: { type: 'number' }, customer: { type: 'string' } },
};
const LATER_MS = 3 * 86_400_000;
const loan = (key, score) => ({ kind: 'loan', ...(key && { key }), data: { score } });

function configOf(name, folder) {
  writeFileSync(join(folder, name, 'own.secret'), Buffer.from(name.padEnd(32)).toString('hex'), { mode: 0o600 });
  const schemas = Object.entries(PROPERTIES).map(([kind, properties]) => {
    const file = join(folder, `${name}.${kind}.json`);
    writeFileSync(file, JSON.stringify({ type: 'object', properties }));
    return `${kind}: ${file}`;
  });
  const mask = 'masks: {masked.card: {open: [amount], secret: "home:own.secret"}}';
  return `models: [${join(folder, `${name}.json`)}]\nschemas: {${schemas.join(', ')}}\n${mask}\nrules: {masked.card: [{otherwise: approve}]}`;
}

/** Stops all members, and starts them when their first records are due for deletion. */
async function skipDays({ names, pq, stop, start, ready }) {
  await Promise.all(names.map((name) => stop(name)));
  vi.stubEnv('NODE_OPTIONS', `--import ${new URL('../compatibility/shifted-clock.ts', import.meta.url)}`);
  vi.stubEnv('CLOCK_SHIFT_MS', String(LATER_MS));
  for (const name of names) start(name);
  for (const name of names) {
    await ready(name);
    await pq(`clock confirm --home ${name} --now ${new Date(Date.now() + LATER_MS).toISOString()}`);
  }
}

test('after deleted records, masked ones, reviews and new keys, four validators export the same decisions', async () => {
  const models = { alice: MODEL, bob: MODEL, carol: MODEL, dave: MODEL };
  const members = await startMembers(models, { configOf, genesis: ['--keep-records', '1d'], review: '{within: 30d}' });
  const { pq, folder, table } = members;
  const write = (name, text) => writeFileSync(join(folder, name), text);
  const propose = async (rows, flags = '--kind loan --key ref') => {
    write('rows.jsonl', rows.map((row) => JSON.stringify(row)).join('\n'));
    const { code, stderr } = await pq(`propose rows.jsonl ${flags} --home alice`);
    expect(code, stderr).toBe(0);
  };
  const client = await members.client('alice');
  await client.propose(loan('before', -5));
  await expect.poll(() => client.propose(loan('gone-1', -5)).then(({ act }) => act), SOON).toBe('YES');
  const since = new Date((await client.get({ kind: 'loan', key: 'gone-1' })).decidedMs).toISOString();
  await client.propose(loan('gone-2', 5));
  await skipDays(members);

  await propose([
    { ref: '=1+1', score: -5, note: 'a\u2028\u007f"\n😀' },
    { ref: 'bad', score: 5 },
    { ref: 'no', score: 0 },
    { ref: 'yes', score: 0 },
  ]);
  await propose([{ ref: 'C-1', amount: 7, customer: 'Ada Lovelace' }], '--kind masked.card --key ref');
  const rule = async (id, answer) => {
    for (const name of ['alice', 'bob', 'carol'])
      await expect.poll(async () => (await pq(`review ${answer} ${id} --home ${name}`)).code, SOON).toBe(0);
    await expect.poll(async () => (await client.get(id)).review.state, SOON).toBe('RULED');
  };
  await rule((await client.get({ kind: 'loan', key: 'yes' })).id, 'approve');
  const agree = await members.rotate('dave', 'dave-2');
  await agree();
  await members.stop('dave');
  members.start('dave', 'dave-2');
  await members.ready('dave');
  await rule((await client.get({ kind: 'loan', key: 'no' })).id, 'reject');
  // This process has the true clock, so the node must choose the expiry.
  const keyless = { record: loan(undefined, 0), wait: '30s' };
  await rule((await new HttpNode(members.apiOf('alice')).call('Propose', keyless, 30_000)).id, 'approve');
  await pq('committee propose --home alice --stake bob=2');
  await propose([
    { ref: 'late', score: -5 },
    { ref: 'open', score: 0 },
  ]);
  await propose([{ ref: 'after', score: -5 }]);
  const until = new Date((await client.get({ kind: 'loan', key: 'after' })).decidedMs).toISOString();

  await expect.poll(async () => (await pq('checkpoint --home alice --out checkpoint.json')).code, SOON).toBe(0);
  const period = `--since ${since} --until ${until}`;
  const check = `--genesis genesis.json --checkpoint checkpoint.json ${period}`;
  for (const home of ['alice', 'bob', 'carol', 'dave-2']) {
    const exported = () => pq(`proof --home ${home} ${period} --checkpoint checkpoint.json --out ${home}.jsonl`);
    await expect.poll(exported, SOON).toMatchObject({ code: 0 });
    const { stdout } = await pq(`verify ${home}.jsonl ${check} --out ${home}.csv`);
    expect(stdout).toMatch(
      /^VERIFIED {2}\d+ decisions, and 2 more whose records are deleted\n.*no record +2 decisions.*amendments 2, rulings/s,
    );
    expect(table(`${home}.csv`)).toEqual(table('alice.csv'));
  }

  const rows = table('alice.csv');
  const listed = rowsIn((await pq(`decisions --home alice ${period} --attempts`)).stdout);
  const ofClients = listed.filter(({ kind }) => kind === 'loan' || kind === 'masked.card');
  expect(rows.map(({ id }) => id)).toEqual(ofClients.map(({ id }) => id));
  const rowsOf = (key) => rows.filter((row) => row.key === key);
  expect(rows[0]).toMatchObject({ kind: '', data: '', accepted: 'true', act: '' });
  expect(rowsOf("'=1+1")).toMatchObject([{ act: 'YES', proposer: 'alice', votes: expect.stringContaining('APPROVE') }]);
  expect(rowsOf('no')).toMatchObject([{ decision: 'EXPIRED', act: 'NO', ruling: 'REJECT' }]);
  // Each member may send an approved record once more, and only one of these copies gets the key.
  expect(rowsOf('yes')[0]).toMatchObject({ act: '', ruling: 'APPROVE' });
  expect(rowsOf('yes').filter(({ act }) => act === 'YES')).toHaveLength(1);
  expect(rowsOf('').at(-1)).toMatchObject({ kind: 'loan', act: 'YES', ruling: 'APPROVE' });
  expect(rowsOf('late')).toMatchObject([{ act: 'YES', proposer: '', votes: '' }]);
  expect(rowsOf('open')).toMatchObject([{ act: '', ruling: '' }]);
  expect(rows.filter(({ kind }) => kind === 'masked.card')).toHaveLength(1);
  expect(readFileSync(join(folder, 'alice.jsonl'), 'utf8')).not.toContain('Lovelace');
  expect(statSync(join(folder, 'alice.jsonl')).mode & 0o777).toBe(0o600);

  const unproved = await pq(`proof --home alice --since ${since} --until 2200-01-01 --out early.jsonl`);
  expect(unproved).toMatchObject({ code: 1, stderr: expect.stringMatching(/will not verify.*later decision/s) });
  expect((await pq(`proof --home alice ${period} --out plain.jsonl`)).stderr).toContain('are deleted');
  expect((await pq(`verify plain.jsonl ${check} --out plain.csv`)).stdout).toMatch(/^REFUSED {2}PROOF_UNCOVERED/);
  expect(existsSync(join(folder, 'plain.csv'))).toBe(false);

  await pq('proof --home alice --kind loan --key late --out late.json');
  await pq('committee chain --home alice --out epochs.bin');
  const { stdout } = await pq('verify late.json --genesis genesis.json --epochs epochs.bin');
  expect(stdout).toMatch(/^VERIFIED.*act +YES.*key +late, of the kind loan/s);

  // With the true clock, the deleted records are still within their retention.
  await members.stop('alice');
  vi.stubEnv('CLOCK_SHIFT_MS', '0');
  expect(await pq('store check --home alice')).toMatchObject({ code: 0 });
}, 600_000);
