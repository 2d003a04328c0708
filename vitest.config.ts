import { availableParallelism } from 'node:os';
import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { SWEEPS, SYSTEM_TESTS } from './test/tiers.ts';

/** The files of `npm run test:deploy`: checks that need other programs. */
const DEPLOY_TESTS = ['test/deploy/*.deploy.test.ts'];

const EVERY_TEST = {
  // Native addons (zeromq, lmdb, onnxruntime) do not survive worker threads being torn down.
  pool: 'forks',
  testTimeout: 60_000,
  hookTimeout: 60_000,
};

class SweepsLast extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ project, moduleId }: TestSpecification): number =>
      Number(project.name === 'system' && SWEEPS.test(moduleId));
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

export default defineConfig({
  test: {
    globalSetup: ['test/kernels/global-setup.ts'],
    sequence: { sequencer: SweepsLast },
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
          setupFiles: ['test/support/deadline.ts'],
          // Each file starts several processes, and their validators must vote in time. They also wait a lot, so two files fit on two cores.
          maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
          sequence: { groupOrder: 1 },
        },
      },
      { test: { ...EVERY_TEST, name: 'deploy', include: DEPLOY_TESTS, maxWorkers: 1, sequence: { groupOrder: 2 } } },
    ],
  },
});
