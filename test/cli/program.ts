/** The `pq` that tests start. */
import { mainFile as sourceFile } from '../../src/devnet/launch.ts';

/** The bundle of this run of Vitest. Scripts that borrow the tests' helpers get the source. */
export function mainFile(): string {
  return process.env.PQ_TEST_BUNDLE ?? sourceFile();
}
