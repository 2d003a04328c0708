/** Vitest's reporter for scripts/test.ts: a few lines of progress, and the totals of the run in the file that PQ_TEST_TOTALS names. */
import { writeFileSync } from 'node:fs';
import type { Reporter, TestCase, TestModule, TestSpecification } from 'vitest/node';

/** Lines of progress in one run. */
const STEPS = 10;

export interface Totals {
  readonly passed: number;
  /** Failed tests, and files that failed outside of their tests. */
  readonly failed: number;
  readonly skipped: number;
  /** Each skipped suite once, and each skipped test of a suite that ran. */
  readonly skippedNames: readonly string[];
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
    const step = (done: number): number => Math.floor((done * STEPS) / this.#files);
    if (this.#files < STEPS || step(this.#done) === step(this.#done - 1)) return;
    console.log(`${String(this.#done).padStart(4)} of ${this.#files} files: ${this.#passed} tests have passed`);
  }

  onTestRunEnd(files: readonly TestModule[]): void {
    const skipped = files.flatMap((file) => [...file.children.allTests('skipped')]);
    const totals: Totals = {
      passed: this.#passed,
      failed: files.reduce((sum, file) => sum + failuresOf(file), 0),
      skipped: skipped.length,
      skippedNames: [...new Set(skipped.map(skippedName))],
    };
    writeFileSync(process.env.PQ_TEST_TOTALS!, JSON.stringify(totals));
  }
}

/** A file that did not load, or whose process died, has no failed test. It counts as one failure. */
function failuresOf(file: TestModule): number {
  const isWhole = file.state() === 'passed' || file.state() === 'skipped';
  return Math.max([...file.children.allTests('failed')].length, isWhole ? 0 : 1);
}

function skippedName({ module, parent, fullName }: TestCase): string {
  const isWholeSuite = parent.type === 'suite' && parent.state() === 'skipped';
  return `${module.relativeModuleId} > ${isWholeSuite ? parent.fullName : fullName}`;
}
