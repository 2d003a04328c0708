/** A validator that is alone has no peer that could repair anything, so it shows best whether a change of keys survives a kill. */
import { cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { addApproval } from '../../src/cli/commands/committee-approve.ts';
import { isDraft } from '../../src/disk/replace-file.ts';
import { Agent, startNode } from '../../src/index.ts';
import { SOON, startMembers } from '../cli/members.ts';
import { Running } from '../cli/running.ts';
import { IS_FULL_RUN, seeds } from '../support/seeds.ts';

const PROPOSE = 'committee propose --home alice --rotate alice=alice/next-keys/consent.json';
const KILLER = new URL('./kill-at-step.ts', import.meta.url);

const loan = (key) => ({ kind: 'loan', key, data: { amount: 5 } });

/** Starts a validator that is alone, and that has deleted its first blocks. */
async function startAlone(rules) {
  const configOf = (_, folder) => `models: [${join(folder, 'alice.json')}]\nretain: 1\nsnapshotEvery: 10`;
  const model = { input: ['amount'], weights: [1], bias: -100 };
  const members = await startMembers({ alice: model }, { configOf, genesis: ['--consensus', rules] });
  const home = join(members.folder, 'alice');
  const client = await members.client('alice');
  const first = await client.propose(loan('first'));
  for (let i = 0; i < 15; i++) await client.propose(loan(`more-${i}`));
  await expect
    .poll(async () => (await members.pq('status --home alice')).stdout, SOON)
    .toMatch(/blocks from commit \d\d/);
  const keyIn = (folder) => JSON.parse(readFileSync(join(home, folder, 'validator.json'), 'utf8')).publicKey;
  let loans = 0;
  return {
    ...members,
    home,
    doomed(line, paths, step) {
      const environment = { NODE_OPTIONS: `--import=${KILLER}`, KILL_PATHS: paths.source, KILL_STEP: step };
      const process = new Running(line.split(' '), members.folder, undefined, environment);
      onTestFinished(() => process.stop('SIGKILL'));
      return process;
    },
    /** Makes and approves the next keys, and returns their public key. */
    async prepare() {
      expect(await members.pq('keys rotate --home alice')).toMatchObject({ code: 0 });
      const { stdout } = await members.pq(`${PROPOSE} --dry-run`);
      await addApproval(home, stdout.split('\n')[1]);
      return keyIn('next-keys');
    },
    async expectToSignWith(key) {
      const agent = new Agent();
      const warnings = [];
      const log = (line) => line.level !== 'info' && warnings.push(line);
      const node = await startNode({ agent, home, password: process.env.PQ_PASSWORD, log });
      try {
        await expect.poll(() => node.propose(loan('first')), SOON).toMatchObject({ id: first.id, accepted: true });
        expect(await node.propose(loan(`later-${loans++}`))).toMatchObject({ accepted: true });
      } finally {
        await node.stop();
      }
      expect(warnings).toEqual([]);
      expect(keyIn('.')).toBe(key);
      expect(readdirSync(home).filter((name) => isDraft(name) || name === 'next-keys')).toEqual([]);
    },
  };
}

/** Returns a function that puts a stopped home back. Only a test may do so: its copies are never in one network. */
function saved(home) {
  cpSync(home, `${home}-saved`, { recursive: true });
  return () => {
    rmSync(home, { recursive: true });
    cpSync(`${home}-saved`, home, { recursive: true });
  };
}

async function expectKill(process) {
  await expect.poll(() => process.child.signalCode ?? process.output, SOON).toBe('SIGKILL');
}

test.runIf(IS_FULL_RUN)(
  'new keys survive a kill at each step of the command that makes them, and of the start that takes them',
  async () => {
    const alice = await startAlone('3');
    for (const step of [1, 2]) {
      await expectKill(alice.doomed('keys rotate --home alice', /next-keys$/, step));
      expect(existsSync(join(alice.home, 'next-keys'))).toBe(step === 2);
    }
    const keystore = readFileSync(join(alice.home, 'next-keys/keystore.json'));
    await expectKill(alice.doomed('keys rotate --home alice', /consent\.json$/, 1));
    const key = await alice.prepare();
    expect(readFileSync(join(alice.home, 'next-keys/keystore.json'))).toEqual(keystore);
    await alice.stop('alice');
    // The validator is killed as it begins to take the keys by itself.
    const taking = alice.doomed('start --home alice', /keystore\.json$/, 1);
    await taking.says(/"STARTED"/);
    expect(await alice.pq(PROPOSE)).toMatchObject({ code: 0 });
    await expectKill(taking);

    const restore = saved(alice.home);
    for (const step of [1, 2, 3, 4, 5, 6]) {
      restore();
      await expectKill(alice.doomed('start --home alice', /keystore\.json$|validator\.json$|next-keys/, step));
      await alice.expectToSignWith(key);
    }
    expect(await alice.pq('store check --home alice')).toMatchObject({ code: 0 });
  },
);

test.each(seeds(['3', '2'], { gate: 0 }))(
  'under rules %s, new keys survive a kill at each step after the decision',
  async (rules) => {
    const alice = await startAlone(rules);
    const key = await alice.prepare();
    await alice.stop('alice');
    const restore = saved(alice.home);
    for (const [paths, step] of [
      [/epochs\.bin$/, 1],
      [/agreed\.json$/, 1],
      [/agreed\.json$/, 2],
    ]) {
      restore();
      const doomed = alice.doomed('start --home alice', paths, step);
      await doomed.says(/"STARTED"/);
      const proposer = new Running(PROPOSE.split(' '), alice.folder);
      await expectKill(doomed).finally(() => proposer.stop('SIGKILL'));
      if (step === 1) {
        alice.start('alice');
        await alice.running.get('alice').says(/NEW_KEYS/);
        await alice.stop('alice', 'SIGKILL');
      }
      await alice.expectToSignWith(key);
    }
  },
);
