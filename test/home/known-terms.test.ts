import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { firstTerms } from '../../src/app/terms.ts';
import { homePaths } from '../../src/disk/home-layout.ts';
import { giveTerms, knownTerms, noteTerms } from '../../src/home/known-terms.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const genesis = devnetGenesis(4);
const amended = (count) => ({ ...firstTerms(genesis), count, state: { records: { maxRecordBytes: 10_000 * count } } });

function homeOf(publicKey = genesis.validators[0].publicKey) {
  const home = temporaryDirectory();
  mkdirSync(homePaths(home).data);
  writeFileSync(homePaths(home).entry, JSON.stringify({ name: 'a', publicKey }));
  return home;
}

test("only a founder's home that has seen no amendment is strict", () => {
  const home = homeOf();
  noteTerms(home, firstTerms(genesis));
  expect(knownTerms(genesis, home)).toMatchObject({ count: 0, isStrict: true });
  expect(knownTerms(genesis, homeOf('ab'.repeat(1952)))).toMatchObject({ count: 0, isStrict: false });
  noteTerms(home, amended(1));
  expect(knownTerms(genesis, home)).toMatchObject({ count: 1, isStrict: false });
});

test('a replay does not take the copy back, and another home gets it', () => {
  const [home, next] = [homeOf(), homeOf()];
  for (const count of [2, 1]) noteTerms(home, amended(count));
  giveTerms(home, next);
  noteTerms(next, amended(1));
  expect(knownTerms(genesis, next)).toMatchObject(amended(2));
});

test.each(['', 'null', '{"format":1,"terms":{"count":1}}', '{"format":1,"terms":{"state":{"learning":7}}}'])(
  'the damaged copy %j counts as absent, and is written again',
  (text) => {
    const home = homeOf();
    writeFileSync(homePaths(home).terms, text);
    expect(knownTerms(genesis, home).count).toBe(0);
    noteTerms(home, amended(1));
    expect(knownTerms(genesis, home).count).toBe(1);
  },
);
