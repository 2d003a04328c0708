import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePorts } from '../../../src/cli/devnet/ports.ts';
import { SOON, startMembers } from '../../cli/members.ts';
import { PATIENCE, Running } from '../../cli/running.ts';

test(
  'a validator that is alone gets new keys twice by the printed steps, and keeps its decisions',
  PATIENCE,
  async () => {
    const { folder, pq, ...members } = await startMembers({ alice: { input: ['amount'], weights: [1], bias: -100 } });
    const run = async (line) => {
      const { code, stdout, stderr } = await pq(line);
      expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
      return stdout;
    };
    const start = (line) => {
      const node = new Running(line.split(' '), folder);
      onTestFinished(() => node.stop('SIGKILL'));
      return node;
    };
    const loan = (key) => ({ kind: 'loan', key, data: { amount: 5 } });
    const before = await (await members.client('alice')).propose(loan('before'));

    const move = async (from, to, stop) => {
      const printed = await run(`keys rotate --home ${from} --to ${to}`);
      const [propose, startNew] = Array.from(printed.matchAll(/\$ (?:npx )?pq (.*)/g), ([, line]) => line);
      const [, peers, done] =
        /beside it with other ports\. Restart the old one with (\S+) NEW_ADDRESS.* says "(.+?)"/.exec(printed);
      const change = /--rotate \S+/.exec(propose)[0];
      await run(propose);
      await run(`committee approve --home ${from} ${change}`);
      await run(propose.replace(' --dry-run', ''));

      const [address, api] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
      const beside = start(`${startNew} --listen ${address} --api ${api}`);
      await beside.says(/"STARTED"/);
      await stop();
      expect((await pq(`status --home ${to}`)).stdout).toMatch(/hand-over cannot finish.*--peers/);
      if (from !== 'alice') expect((await pq(`doctor --home ${to}`)).stdout).toMatch(/wrong +hand-over.*--peers/);
      const old = start(`start --home ${from} ${peers} ${address}`);
      const status = async () => {
        const { stdout } = await pq(`status --home ${to}`);
        return (
          (stdout.startsWith(`alice: ${done}`) && !/wanted|filling/.test(stdout)) ||
          `${stdout}${beside.output}${old.output}`
        );
      };
      await expect.poll(status, SOON).toBe(true);
      await beside.stop();
      await old.stop();

      const moved = start(startNew);
      await moved.says(/"HANDED_OVER"/);
      rmSync(join(folder, from), { recursive: true });
      await expect.poll(status, SOON).toBe(true);
      return moved;
    };
    const second = await move('alice', 'alice-2', () => members.stop('alice'));
    await move('alice-2', 'alice-3', () => second.stop());
    const alice = await members.client('alice');
    expect(await alice.propose(loan('before'))).toMatchObject({ id: before.id, decision: 'APPROVED' });
    expect(await alice.propose(loan('after'))).toMatchObject({ decision: 'APPROVED' });
  },
);
