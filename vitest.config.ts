import { globSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { defineConfig, type TestUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { HEAP_GROWTH_FLAG } from './src/cli/heap.ts';
import { LONGEST_FILES, SLOW_TESTS, SYSTEM_TESTS } from './test/tiers.ts';

/** The files of `npm run test:deploy`: checks that need other programs. */
const DEPLOY_TESTS = ['test/deploy/*.deploy.test.ts'];
const NOT_QUICK = [...SLOW_TESTS, ...SYSTEM_TESTS, ...DEPLOY_TESTS];
/** Quick files share their processes, unless they change global state. Some tests of the store also fail after other files. */
const ISOLATED_TESTS = [
  'test/store/**/*.test.ts',
  ...filesWith(/\bvi\.(?:useFakeTimers|spyOn|stub)|sendDoubtsTo|setFlagsFromString/, ['test/**/*.test.ts'], NOT_QUICK),
];
/** Matches the source of a test that replaces or reloads a module, or spies on an export. */
const CHANGES_MODULES = /\bvi\.(?:mock|doMock|resetModules)\(|import \* as (\w+).*\bspyOn\(\s*\1\b/s;

const EVERY_TEST = {
  // Native addons (zeromq, lmdb, onnxruntime) do not survive worker threads being torn down.
  pool: 'forks',
  execArgv: ['--min-semi-space-size=16', HEAP_GROWTH_FLAG],
  testTimeout: 60_000,
  hookTimeout: 60_000,
  // The default of one second is shorter than a pause of a busy machine.
  expect: { poll: { timeout: 30_000 } },
};

/** Vitest's default leaves one core free, which is half of a small machine. A further worker runs while others wait for the disk. */
const FIRST_QUEUE = { maxWorkers: availableParallelism() + 1 };

/** A test with processes or sockets needs more time than all its waits together, also on a busy machine. */
const SYSTEM_LIMITS = { testTimeout: 300_000, hookTimeout: 300_000 };

/** The longest system files and the deployment files share one queue. */
const SLOW_QUEUE = {
  ...SYSTEM_LIMITS,
  // Each file starts several processes, and their validators must vote in time. They also wait a lot, so two files fit on two cores.
  maxWorkers: Math.max(2, Math.floor(availableParallelism() / 2)),
  sequence: { groupOrder: 1 },
};

/** The other system files follow. Most of them use one core at most and wait for timers, so a further worker fills the gaps. */
const LIGHT_QUEUE = { ...SYSTEM_LIMITS, maxWorkers: SLOW_QUEUE.maxWorkers + 1, sequence: { groupOrder: 2 } };

/**
 * The two projects of a tier. Node.js loads most files itself, which saves a third of the CPU time: Vite's runner turns each use of an
 * import into a call. Only the files that change modules need that runner.
 */
function tier(name: string, include: string[], exclude: string[], options: TestUserConfig) {
  const mocking = filesWith(CHANGES_MODULES, include, exclude);
  const experimental = { viteModuleRunner: false, nodeLoader: false };
  return [
    { test: { ...EVERY_TEST, ...options, name, include, exclude: [...exclude, ...mocking], experimental } },
    { test: { ...EVERY_TEST, ...options, name: `${name}-mocks`, include: mocking, isolate: true } },
  ];
}

function filesWith(source: RegExp, include: string[], exclude: string[]): string[] {
  const files = globSync(include, { cwd: import.meta.dirname, exclude });
  return files.filter((file) => source.test(readFileSync(join(import.meta.dirname, file), 'utf8')));
}

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => {
      const place = LONGEST_FILES.findIndex((path) => moduleId.endsWith(`/${path}`));
      return place === -1 ? LONGEST_FILES.length : place;
    };
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

export default defineConfig({
  test: {
    globalSetup: ['test/kernels/global-setup.ts', 'test/cli/bundle-setup.ts'],
    sequence: { sequencer: LongestFirst },
    projects: [
      ...tier('quick', ['test/**/*.test.ts'], [...NOT_QUICK, ...ISOLATED_TESTS], { ...FIRST_QUEUE, isolate: false }),
      ...tier('quick-isolated', ISOLATED_TESTS, NOT_QUICK, FIRST_QUEUE),
      ...tier('slow', SLOW_TESTS, [], FIRST_QUEUE),
      ...tier('system-long', LONGEST_FILES, DEPLOY_TESTS, SLOW_QUEUE),
      ...tier('system', SYSTEM_TESTS, LONGEST_FILES, LIGHT_QUEUE),
      ...tier('deploy', DEPLOY_TESTS, [], SLOW_QUEUE),
    ],
  },
});
