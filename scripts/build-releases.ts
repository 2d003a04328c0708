/**
 * Builds the releases that tests run: `RELEASES_FOLDER=FOLDER node scripts/build-releases.ts`. Otherwise the first test that needs
 * a release spends its time on the build, and other tests wait for it. The builds use the packages of the clone that built them, so empty
 * the folder when you delete that clone.
 */
import { LAST_RELEASE } from '../test/compatibility/release.ts';
import { releasedProgram } from '../test/support/released-program.ts';

/** Tests run these only to get their stored data. */
const WRITERS = ['cb91f39a', '4606d6c0'];

/** The tests that need a missing commit are skipped, so this is no failure. */
class MissingCommit extends Error {}

function skip(reason: string): never {
  throw new MissingCommit(reason);
}

if (!process.env.RELEASES_FOLDER) {
  console.error('Name a folder for the builds in RELEASES_FOLDER, and give the tests the same folder.');
  process.exit(2);
}
for (const commit of [LAST_RELEASE, ...WRITERS]) {
  try {
    console.log(releasedProgram(commit, skip));
  } catch (error) {
    if (!(error instanceof MissingCommit)) throw error;
    console.log(error.message);
  }
}
