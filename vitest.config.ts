import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { SYSTEM_TESTS } from './test/tiers.ts';

/** The files of `npm run test:deploy`: checks that need other programs. */
const DEPLOY_TESTS = ['test/deploy/*.deploy.test.ts'];

const EVERY_TEST = {
  // Native addons (zeromq, lmdb, onnxruntime) do not survive worker threads being torn down.
  pool: 'forks',
  testTimeout: 60_000,
  hookTimeout: 60_000,
};

export default defineConfig({
  test: {
    globalSetup: ['test/kernels/global-setup.ts'],
    projects: [
      {
        test: {
          ...EVERY_TEST,
          name: 'quick',
          include: ['test/**/*.test.ts'],
          exclude: [...SYSTEM_TESTS, ...DEPLOY_TESTS],
          // Vitest's default leaves one core free, which is half of a small machine.
          maxWorkers: availableParallelism(),
        },
      },
      {
        test: {
          ...EVERY_TEST,
          name: 'system',
          include: SYSTEM_TESTS,
          // Each file starts several processes, and their validators must vote in time. They also wait a lot, so two files fit on two cores.
          maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
          sequence: { groupOrder: 1 },
        },
      },
      { test: { ...EVERY_TEST, name: 'deploy', include: DEPLOY_TESTS, maxWorkers: 1, sequence: { groupOrder: 2 } } },
    ],
  },
});
