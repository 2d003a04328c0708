import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../src/devnet/ports.ts';
import { runPq, startMembers } from './members.ts';
import { folderWith } from './plugins/files.ts';
import { Running } from './running.ts';

const RISK = { type: 'number', field: 'risk', decimals: 0, edges: [0, 1], centres: [128], flagsMissing: false };
const modelOf = (name) =>
  JSON.stringify({
    name,
    kind: 'card',
    features: { type: 'joined', parts: [RISK] },
    intervalMs: 500,
    ratePerMille: 1000,
    rejectPercent: 5,
  });
const FILES = {
  'first.json': modelOf('first'),
  'added.json': modelOf('added'),
  'labels.csv': 'origin,risk,label\nshop.example,0,0\nbad.example,1,1\n',
};
const TWICE = /it learns from 2 labelled records.*it learns from 2 labelled records/s;

test('pq start gives its table to a model that an amendment adds', async () => {
  const files = folderWith(FILES);
  const configOf = () => `models: [alice.json]\nlearn: ${join(files, 'labels.csv')}`;
  const options = { genesis: ['--shared-model', join(files, 'first.json')], configOf };
  const { pq, running } = await startMembers({ alice: { input: ['risk'], weights: [5], bias: 0 } }, options);
  for (const step of ['approve', 'propose'])
    expect(await pq(`committee ${step} --home alice --shared-model ${join(files, 'added.json')}`)).toMatchObject({
      code: 0,
    });
  await running.get('alice').says(TWICE);
});

test('pq node gives its table to a model that an amendment adds', async () => {
  const folder = folderWith(FILES);
  const [port] = await freePorts(1);
  const node = new Running(
    `node --node 1 --validators 1 --port ${port} --home one --learn labels.csv --quiet`.split(' '),
    folder,
  );
  onTestFinished(() => node.stop('SIGKILL'));
  await node.says(/listens at/);
  expect(await runPq(folder, 'committee propose --home one --shared-model added.json')).toMatchObject({ code: 0 });
  await node.says(TWICE);
});
