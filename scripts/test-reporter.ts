/** Vitest's reporter for scripts/test.ts: a few lines of progress, and the totals of the run in the file that PQ_TEST_TOTALS names. */
import { writeFileSync } from 'node:fs';
import type { Reporter, SerializedError, TestCase, TestModule, TestSpecification } from 'vitest/node';

/** Lines of progress in one run. */
const STEPS = 10;
/** Characters of an error's message in the list of failures. */
const MAX_MESSAGE = 600;
/** Files in the list of the slowest. */
const SLOWEST_FILES = 20;

export interface Totals {
  readonly passed: number;
  /** One line for each failed test, each file that failed outside of its tests, and each error that nothing handled. */
  readonly failures: readonly string[];
  readonly skipped: number;
  /** Each skipped suite once, and each skipped test of a suite that ran. */
  readonly skippedNames: readonly string[];
  /** One line for each of the slowest files, with its seconds. */
  readonly slowest: readonly string[];
}

export default class ShortReporter implements Reporter {
  #files = 0;
  #done = 0;
  #passed = 0;

  onTestRunStart(specifications: readonly TestSpecification[]): void {
    this.#files = specifications.length;
    this.#done = 0;
    this.#passed = 0;
  }

  onTestModuleEnd(file: TestModule): void {
    this.#done += 1;
    this.#passed += [...file.children.allTests('passed')].length;
    // A run that is stopped early gives no summary.
    for (const failure of failuresOf(file)) console.log(`     ${failure}`);
    const step = (done: number): number => Math.floor((done * STEPS) / this.#files);
    if (this.#files < STEPS || step(this.#done) === step(this.#done - 1)) return;
    console.log(`${String(this.#done).padStart(4)} of ${this.#files} files: ${this.#passed} tests have passed`);
  }

  onTestRunEnd(files: readonly TestModule[], unhandled: readonly SerializedError[]): void {
    const skipped = files.flatMap((file) => [...file.children.allTests('skipped')]);
    const totals: Totals = {
      passed: this.#passed,
      failures: [
        ...files.flatMap(failuresOf),
        ...unhandled.map((error) => lineOf(`unhandled error in ${error.VITEST_TEST_PATH ?? 'Vitest'}`, error)),
      ],
      skipped: skipped.length,
      skippedNames: [...new Set(skipped.map(skippedName))],
      slowest: slowestOf(files),
    };
    writeFileSync(process.env.PQ_TEST_TOTALS!, JSON.stringify(totals));
  }
}

/** A file that did not load, or whose process died, has no failed test. It counts as one failure. */
function failuresOf(file: TestModule): string[] {
  const failed = Array.from(file.children.allTests('failed'), (test) =>
    lineOf(`${file.relativeModuleId} > ${test.fullName}`, test.result().errors?.[0]),
  );
  const isWhole = file.state() === 'passed' || file.state() === 'skipped';
  return failed.length > 0 || isWhole ? failed : [lineOf(file.relativeModuleId, file.errors()[0])];
}

function slowestOf(files: readonly TestModule[]): string[] {
  const secondsOf = (file: TestModule): number =>
    (file.diagnostic().collectDuration + file.diagnostic().duration) / 1000;
  return files
    .toSorted((a, b) => secondsOf(b) - secondsOf(a))
    .slice(0, SLOWEST_FILES)
    .map((file) => `${secondsOf(file).toFixed(0).padStart(4)} s  ${file.relativeModuleId}`);
}

function lineOf(name: string, error: SerializedError | undefined): string {
  if (error === undefined) return name;
  const place = /^\s+(at (?!.*(?:node_modules|\(node:|<anonymous>\))).*)$/m.exec(error.stack ?? '')?.[1];
  return `${name}: ${String(error.message).slice(0, MAX_MESSAGE)}${place ? ` ${place}` : ''}`.replace(/\s+/g, ' ');
}

function skippedName({ module, parent, fullName }: TestCase): string {
  const isWholeSuite = parent.type === 'suite' && parent.state() === 'skipped';
  return `${module.relativeModuleId} > ${isWholeSuite ? parent.fullName : fullName}`;
}
