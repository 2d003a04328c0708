import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openModel } from '../../src/agent/model-file.ts';
import { utf8 } from '../../src/common/bytes.ts';
import { ArchiveDirectory } from '../../src/store/archive-disk.ts';
import { FAMILIES, loans, USUAL } from '../member/forests/loans.ts';
import { Members } from '../member/forests/members.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { filesOf } from './release.ts';

test('forests, guards and reported records of format 1 open whole', async () => {
  const folder = temporaryDirectory();
  execFileSync('tar', ['-xzf', filesOf('forests-1').path('files.tar.gz'), '-C', folder]);
  expect((await openModel(join(folder, 'forests', 'loan.json'))).trees).toBe(150);
  const stored = Object.entries(JSON.parse(readFileSync(join(folder, 'meta.json'), 'utf8')));
  const meta = new Map(stored.map(([name, text]) => [name, utf8(text)]));
  const members = new Members();
  const alice = members.start(0, { disk: new ArchiveDirectory(join(folder, 'forests')), meta });
  onTestFinished(() => alice.forests.close());
  const verdicts = () => Promise.all([{}, ...FAMILIES].map((changes) => alice.verdict({ ...USUAL, ...changes })));
  expect(await verdicts()).toEqual(['approve', 'reject', 'abstain', 'approve']);
  expect(alice.forests.status()[1]).toMatchObject({ member: 'bob', stoppedAlone: 201, isGuarded: true });
  alice.teach(loans(0, 500, 0));
  await members.pass(5000);
  expect(await verdicts()).toEqual(['approve', 'reject', 'abstain', 'reject']);
});
