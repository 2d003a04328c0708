import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'csv-stringify/sync';
import { expect, test } from 'vitest';
import { generatedRecords } from '../../../bench/quality/generated.ts';
import { connect } from '../../../src/connect.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { runPq, SOON, startMembers } from '../members.ts';

function tableIn(folder, rows, seed) {
  const file = join(folder, `labels-${seed}.csv`);
  const records = generatedRecords(rows, seed).map(({ data, reject }) => ({ ...data, label: Number(reject) }));
  writeFileSync(file, stringify(records, { header: true }));
  return file;
}

test('pq learn --deep says what it leaves out of a small table', async () => {
  const folder = temporaryDirectory();
  const { stdout } = await runPq(folder, `learn ${tableIn(folder, 1000, 0)} --deep --members 1 --rounds 1`);
  expect(stdout).toContain('--deep leaves out the local steps');
});

test('four validators go on from the model of pq learn --deep, with equal hashes also after a kill', async () => {
  const folder = temporaryDirectory();
  const file = join(folder, 'deep.json');
  const learned = await runPq(
    folder,
    `learn ${tableIn(folder, 3000, 0)} --deep --kind loan --members 1 --rounds 110 --out ${file}`,
  );
  expect(learned).toMatchObject({ code: 0, stdout: expect.stringContaining('round 100 is in force') });
  const model = JSON.parse(readFileSync(file, 'utf8'));
  expect(model).toMatchObject({ hidden: [16, 8], steps: 4 });
  writeFileSync(file, JSON.stringify({ ...model, intervalMs: 500 }));

  const names = ['alice', 'bob', 'carol', 'dave'];
  const members = await startMembers(Object.fromEntries(names.map((name) => [name, {}])), {
    genesis: ['--shared-model', file],
    configOf: (name) => `models: [${file}]\nlearn: ${tableIn(folder, 1000, 1 + names.indexOf(name))}`,
  });

  const genesis = JSON.parse(readFileSync(join(members.folder, 'genesis.json'), 'utf8'));
  const clients = await Promise.all(names.map((name) => connect(members.apiOf(name), { genesis })));
  await clients[3].syncSharedMemory({ round: 5, ...SOON });
  await members.stop('dave', 'SIGKILL');
  members.start('dave');
  await members.ready('dave');
  const headOf = async (client) => (await client.syncSharedMemory()).head;
  await clients[3].syncSharedMemory({ round: (await headOf(clients[0])).round + 2, ...SOON });
  await expect.poll(async () => (await headOf(clients[0])).contributors, SOON).toContain(3);
  const hashes = async () => new Set((await Promise.all(clients.map(headOf))).map(({ hash }) => hash));
  await expect.poll(async () => (await hashes()).size, SOON).toBe(1);
});
