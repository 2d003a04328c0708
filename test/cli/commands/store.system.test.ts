import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { homePaths } from '../../../src/disk/home-layout.ts';
import { copyArchive } from '../../../src/node/archive/stored-archive.ts';
import { Database } from '../../../src/store/database.ts';
import * as keys from '../../../src/store/keys.ts';
import { temporaryDirectory } from '../../node/temporary.ts';
import { testGenesis } from '../../node/test-validator.ts';
import { copyOf, genesis, newHome, sealedHome, startHome, work } from '../../node/worked-home.ts';
import { verifyWithGenesis } from '../../support/verify-file.ts';
import { mainFile } from '../program.ts';

const MAIN = mainFile();
const PROPOSALS = 10;

interface Ended {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}
type Line = Readonly<Record<string, unknown>> & { readonly type: string };

let folder: string;
/** Of a validator that has decided and was stopped. */
let home: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'pq-store-cli-'));
  home = await sealedHome(PROPOSALS, { snapshotEvery: 5, segmentCommits: 10 }, join(folder, 'home'));
});
afterAll(() => rmSync(folder, { recursive: true }));

function store(...args: readonly string[]): Promise<Ended> {
  return new Promise((resolve) => {
    const options = { env: { ...process.env, NO_COLOR: '1' }, maxBuffer: 64 * 1024 * 1024 };
    execFile(process.execPath, [MAIN, 'store', ...args], options, (error, stdout, stderr) =>
      resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
    );
  });
}

function linesOf(text: string): Line[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Line);
}

test('check tells what is there and ends with 0, for people and for programs', async () => {
  const told = await store('check', '--home', home);
  expect(told).toMatchObject({ code: 0, stderr: '' });
  expect(told.stdout).toMatch(/^OK {2}the store of /);
  expect(told.stdout).toMatch(/executed +again from the first commit, from the snapshot of commit \d+/);
  expect(told.stdout).toMatch(/last signed +epoch 0, round \d+/);
  const { code, stdout } = await store('check', '--home', home, '--json');
  expect(code).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, decisions: PROPOSALS, findings: [], chainName: 'test' });
});

test('check names what is damaged and ends with 1; export says where it cannot go on', async () => {
  const damaged = copyOf(home);
  const database = await Database.open(homePaths(damaged).data);
  const [key, value] = [...database.range(keys.tableStart(keys.BLOCK), keys.tableEnd(keys.BLOCK))][4]!;
  const other = Buffer.from(value);
  other[other.length - 1]! ^= 1;
  database.write([{ key, value: other }]);
  await database.close();
  const told = await store('check', '--home', damaged);
  expect(told.code).toBe(1);
  expect(told.stdout).toMatch(/^DAMAGED /);
  expect(told.stdout).toContain('BLOCK_DAMAGED');
  const exported = await store('export', '--home', damaged);
  expect(exported.code).toBe(1);
  expect(exported.stderr).toMatch(/^error STORE_DAMAGED: .*pq store check/);
  // What comes before it is whole.
  expect(linesOf(exported.stdout)[0]).toMatchObject({ type: 'commit', index: 1 });
});

test('what cannot be looked at ends with 2 and says what to do', async () => {
  const codes = async (...args: readonly string[]) => {
    const both = [await store('check', ...args), await store('export', ...args)];
    return both.map(({ code, stderr }) => `${code} ${/^error (\w+): \S/.exec(stderr)?.[1]}`);
  };
  const other = join(folder, 'other.json');
  writeFileSync(other, JSON.stringify(testGenesis(2)));
  expect(await codes('--home', join(folder, 'nowhere'))).toEqual(['2 HOME_MISSING', '2 HOME_MISSING']);
  expect(await codes('--home', await newHome())).toEqual(['2 STORE_MISSING', '2 STORE_MISSING']);
  expect(await codes('--home', home, '--genesis', other)).toEqual(['2 NODE_OTHER_CHAIN', '2 NODE_OTHER_CHAIN']);
  expect((await store('check')).code).toBe(2);
  expect((await store('export', '--home', home, '--only', 'blocks')).code).toBe(2);
});

test('a node that runs is not disturbed', async () => {
  const used = copyOf(home);
  const node = await startHome(used);
  onTestFinished(() => node.stop());
  for (const command of ['check', 'export']) {
    expect(await store(command, '--home', used)).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/^error STORE_LOCKED: .*stop it first/),
    });
  }
  await work(node, 2, 'meanwhile');
});

test('export writes the chain, its blocks, decisions and certificates, one object a line', async () => {
  const { code, stdout } = await store('export', '--home', home);
  expect(code).toBe(0);
  const lines = linesOf(stdout);
  const of = (type: string) => lines.filter((line) => line.type === type);
  const commits = of('commit');
  expect(commits.map(({ index }) => index)).toEqual(commits.map((_, i) => i + 1));
  for (const [i, commit] of commits.slice(1).entries()) expect(commit.previous).toBe(commits[i]!.digest);
  expect(of('decision')).toHaveLength(PROPOSALS);
  expect(new Set(of('decision').map(({ decision }) => decision))).toEqual(new Set(['APPROVED', 'REJECTED']));
  const named = commits.flatMap(({ blocks }) => (blocks as { digest: string }[]).map(({ digest }) => digest));
  expect(of('block').map(({ digest }) => digest)).toEqual(named);
  const proposed = of('block').flatMap(({ proposals }) => (proposals as { id: string }[]).map(({ id }) => id));
  expect(proposed.sort()).toEqual(
    of('decision')
      .map(({ id }) => String(id))
      .sort(),
  );
  const [certificate] = of('certificate');
  expect(await verifyWithGenesis(Buffer.from(JSON.stringify(certificate)), genesis)).toMatchObject({
    verified: true,
    commit: { index: certificate!.commit, digest: commits[Number(certificate!.commit) - 1]!.digest },
  });
});

test('export writes the archive of a home and of its copy in a backup, with proofs that verify', async () => {
  const backup = temporaryDirectory();
  copyArchive(homePaths(home).archive, join(backup, 'archive'));
  const [ofHome, ofBackup] = await Promise.all(
    [home, backup].map((each) => store('export', '--archive', '--home', each)),
  );
  expect(ofBackup).toEqual({ ...ofHome, code: 0 });
  expect(ofBackup.stderr).not.toContain('lacks');
  const lines = linesOf(ofHome.stdout);
  expect(lines).toHaveLength(PROPOSALS);
  expect(await verifyWithGenesis(Buffer.from(JSON.stringify(lines[0])), genesis)).toMatchObject({
    verified: true,
    unchecked: [],
    archived: { segment: { first: 1, last: 10 } },
  });
  const range = ['--from', `${lines[1].commit}`, '--to', `${lines[6].commit}`];
  expect(linesOf((await store('export', '--archive', '--home', backup, ...range)).stdout)).toEqual(lines.slice(1, 7));
  rmSync(join(backup, 'archive', '000000000001.seal'));
  const unsealed = await store('export', '--archive', '--home', backup);
  const unproved = linesOf(unsealed.stdout).filter((line) => line.proof === undefined);
  expect(unsealed.stderr).toContain(`not sealed: ${unproved.length}.`);
});

test('export takes a range, some kinds, and a file', async () => {
  const out = join(folder, 'export.ndjson');
  const range = ['--from', '3', '--to', '5'];
  expect(await store('export', '--home', home, ...range, '--only', 'commit,decision', '--out', out)).toMatchObject({
    code: 0,
    stdout: '',
  });
  const lines = linesOf(readFileSync(out, 'utf8'));
  expect(lines.flatMap((line) => (line.type === 'commit' ? [line.index] : []))).toEqual([3, 4, 5]);
  expect(new Set(lines.map(({ type }) => type)).has('block')).toBe(false);
  expect(await store('export', '--home', home, '--from', '1000000')).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/^error STORE_RANGE: This store has commits 1 to \d+/),
  });
  expect((await store('export', '--home', home, '--out', join(folder, 'no', 'such', 'folder'))).code).toBe(2);
});

test('give-up names a lost segment, and makes it count as deleted only when it is asked to', async () => {
  const copy = copyOf(home);
  const settings = { retain: 1, snapshotEvery: 5, segmentCommits: 10 };
  // While the block log has these commits, a start would copy them into the archive again.
  const pruning = await startHome(copy, settings);
  for (let i = 0; pruning.status().history!.blocksFrom <= 10; i++) await work(pruning, 1, `later ${i}`);
  await pruning.stop();
  const { archive } = homePaths(copy);
  rmSync(join(archive, readdirSync(archive).find((name) => /^0+1-10-/.test(name))!));
  const wanted = { what: 'decisions', first: 1, last: 10 };
  const history = async () => {
    const node = await startHome(copy, settings);
    const status = node.status();
    await node.stop();
    return status.history!;
  };
  expect((await history()).wanted).toContainEqual(wanted);
  const shown = await store('give-up', '--home', copy);
  expect(shown.stdout).toBe('Given up: nothing.\nStill wanted: the decisions of commits 1 to 10.\n');
  expect(await store('give-up', '--home', copy, '--commits', '10-1')).toMatchObject({ code: 2, stdout: '' });
  const done = await store('give-up', '--home', copy, '--commits', '1-10');
  expect(done.stdout).toContain('Given up: the decisions of commits 1 to 10.');
  expect(await history()).toMatchObject({ decisionsFrom: 11, missingCommits: 0 });
});
