import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { rowsOf, runPq } from './members.ts';
import { folderWith } from './plugins/files.ts';

const modelOf = (field) => JSON.stringify({ kind: 'order', input: [field], weights: [1], bias: 0 });

test('combine in the file of --rules counts in a labelled rehearsal and a test network, until a reload drops it', async () => {
  const folder = folderWith({
    'x.json': modelOf('x'),
    'z.json': modelOf('z'),
    'rules.yaml': 'combine: {order: worst}',
    'labelled.csv': 'day,x,z,label\n1,-8,-8,0\n2,-8,2,1\n3,-8,-8,0\n4,-8,2,1\n',
    'rows.csv': 'x,z\n-8,2\n',
  });
  const pq = (words) => runPq(folder, words);
  const rehearsal = await pq(
    'rehearse labelled.csv --member x.json,z.json --rules rules.yaml --time day --out out.csv',
  );
  expect(rehearsal.stderr).toContain('no thresholds are chosen');
  expect(rowsOf(readFileSync(join(folder, 'out.csv')))).toMatchObject([
    { decision: 'APPROVED' },
    { decision: 'REJECTED' },
  ]);

  onTestFinished(() => pq('testnet stop'));
  await pq('testnet start --validators 1 --model x.json --model z.json --rules rules.yaml');
  expect((await pq('propose rows.csv --kind order')).stdout).toContain('REJECTED');
  folderWith({ 'rules.yaml': 'rules: {}', 'rows.csv': 'x,z\n-8,3\n' }, folder);
  const { stdout, stderr } = await pq('model reload --home .pq/testnet/node-1');
  expect(stdout + stderr).toMatch(/before:.*combine worst for order/s);
  expect((await pq('propose rows.csv --kind order')).stdout).toContain('EXPIRED');
});
