import { expect, onTestFinished, test, vi } from 'vitest';
import { mainFile } from '../cli/program.ts';
import { THIS_RELEASE } from './model.ts';
import { runSequence } from './sequence.ts';

const STEPS = [
  'shorten-logs',
  'new-keys:alice',
  'restore-backup:bob',
  'new-keys:bob',
  'socket-signer:carol',
  'new-keys:dave',
  'checkpoint:dave',
  'restart-all',
];

test('after all four founders get new keys and restart, they decide without a setting, and each proves the first decision', async () => {
  vi.stubEnv('PQ_PASSWORD', 'correct horse');
  onTestFinished(() => void vi.unstubAllEnvs());
  const done: string[] = [];
  await runSequence({ release: THIS_RELEASE, hasLoad: false, onlyOwner: 'bob', steps: STEPS }, mainFile, (step) =>
    done.push(step),
  );
  expect(done).toEqual(STEPS);
}, 900_000);
