/** The steps of a release that change files. CONTRIBUTING.md lists all steps. */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import { filesOf, RELEASES, type Release } from '../test/compatibility/release.ts';
import { releasedProgram } from '../test/support/released-program.ts';
import { writeDescription } from './release/description.ts';
import { writeHome } from './release/home.ts';
import { writeTestnet } from './release/testnet.ts';
import { beginVersion, isLater, versionIn } from './release/version.ts';

const ROOT = join(import.meta.dirname, '..');
const program = new Command('npm run release --');

function refuse(reason: string): never {
  return program.error(reason, { exitCode: 2 });
}

function releaseAt(revision: string): Release {
  const options = { cwd: ROOT, encoding: 'utf8' } as const;
  const found = spawnSync('git', ['rev-parse', '--verify', '--short=8', `${revision}^{commit}`], options);
  if (found.status !== 0) refuse(`This clone has no commit ${revision}. Check the name, or run git fetch --unshallow.`);
  const commit = found.stdout.trim();
  return { version: JSON.parse(execFileSync('git', ['show', `${commit}:package.json`], options)).version, commit };
}

/** Builds the release, and lets `write` fill a folder. `target` appears only if all went well. */
async function fill(
  target: string,
  commit: string,
  write: (pq: string, out: string, work: string) => unknown,
): Promise<void> {
  if (existsSync(target)) refuse(`${target} exists. The files of a release are never written again.`);
  const scratch = mkdtempSync(join(tmpdir(), 'pq-release-'));
  try {
    process.env.RELEASES_FOLDER ||= join(scratch, 'releases');
    const out = join(scratch, 'out');
    mkdirSync(out);
    await write(releasedProgram(commit, refuse), out, scratch);
    cpSync(out, target, { recursive: true });
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
  console.log(`Wrote ${target}`);
}

async function hold(revision: string, { port }: { port?: number }): Promise<void> {
  const { version, commit } = releaseAt(revision);
  const last = RELEASES[0]!.version;
  if (!isLater(version, last))
    refuse(`${commit} has version ${version}, and ${last} is held already. Name a commit of a later version.`);
  const changelog = readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8');
  const openRow = `| ${version} | |`;
  if (!changelog.includes(openRow)) refuse(`Add a row that begins with "${openRow}" to the table in CHANGELOG.md.`);

  await fill(filesOf(commit).path(''), commit, async (pq, out, work) => {
    writeDescription(pq, out, work);
    await writeHome({ program: pq, out, folder: join(work, 'network'), port });
    writeTestnet(pq, join(out, 'testnet'), join(work, 'testnet'));
  });
  writeFileSync(join(ROOT, 'CHANGELOG.md'), changelog.replace(openRow, `| ${version} | ${commit} |`));
  const rows = [{ version, commit }, ...RELEASES].map(
    (row) => `  { "version": "${row.version}", "commit": "${row.commit}" }`,
  );
  writeFileSync(join(ROOT, 'test/compatibility/releases.json'), `[\n${rows.join(',\n')}\n]\n`);
  writeFileSync(
    join(ROOT, `test/compatibility/${commit}-home.system.test.ts`),
    `import { testHeldRelease } from './held-release.ts';\n\ntestHeldRelease('${version}', '${commit}');\n`,
  );
  console.log(`Release ${version} is held. Now run: npm test -- test/compatibility`);
}

function begin(version: string): void {
  const present = versionIn(ROOT);
  if (!isLater(version, present)) refuse(`Name a version of three numbers that is later than ${present}.`);
  if (RELEASES[0]!.version !== present) refuse(`Hold release ${present} first: npm run release -- hold COMMIT`);
  for (const file of beginVersion(ROOT, version)) console.log(`Changed ${file}`);
}

program
  .command('hold <commit>')
  .description('build the commit, write its fixtures, and add it to the table of releases')
  .option('--port <number>', "the first of the validator's two ports; default: free ports", Number)
  .action(hold);
program.command('begin <version>').description('set the next version everywhere').action(begin);
program
  .command('describe <commit> <folder>')
  .description("write only the commit's interface, defaults and settings, into a new folder")
  .action((revision: string, folder: string) => fill(folder, releaseAt(revision).commit, writeDescription));
await program.parseAsync();
