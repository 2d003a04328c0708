import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SharedModel } from '../../../src/app/learning/shared-model.ts';
import { teach } from '../../../src/cli/learning/member.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { ORIGINS } from '../../../src/node/devnet.ts';
import { temporaryDirectory } from '../../node/temporary.ts';

test('a member whose records all have the same label says why it does not begin to learn', async () => {
  const file = join(temporaryDirectory(), 'labels.csv');
  const node = { sharedModels: () => [new SharedModel(loadKernels(), ORIGINS)], teach: () => 1 };
  writeFileSync(file, 'origin,label\na.example,1\nb.example,1\n');
  expect(await teach(node, file)).toEqual([
    expect.stringContaining('2 labelled records'),
    expect.stringContaining('same label'),
  ]);
});

test('a member gets all records of a long file before a learning round can begin', async () => {
  const file = join(temporaryDirectory(), 'labels.csv');
  writeFileSync(file, `origin,label\n${'a.example,1\n'.repeat(20_000)}b.example,0\n`);
  let taught = 0;
  let nextTurn = null;
  const count = () => {
    nextTurn ??= new Promise((resolve) => setImmediate(() => resolve(taught)));
    return ++taught;
  };
  await teach({ sharedModels: () => [new SharedModel(loadKernels(), ORIGINS)], teach: count }, file);
  expect(await nextTurn).toBe(20_001);
});
