import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { ChildProcesses } from '../../src/devnet/child-processes.ts';
import { initHome } from '../../src/home/home.ts';
import { startTestNetwork } from '../../src/testing.ts';
import { devnetSeed } from '../../src/validator/devnet.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { seeded } from '../support/random.ts';

/** `PQ_SECOND_STARTS=100` makes a long run. */
const RUNS = Number(process.env.PQ_SECOND_STARTS ?? 6);
const CONTAINER = fileURLToPath(new URL('../node/container.ts', import.meta.url));
/** Where the system allows it, each process is PID 1 of its own namespace, as in a container. */
const UNSHARE = ['unshare', '--map-root-user', '--pid', '--fork', '--kill-child', '--mount-proc'];
const PREFIX = spawnSync(UNSHARE[0], [...UNSHARE.slice(1), 'true']).status === 0 ? UNSHARE : [];

test('a home that two containers start at random moments never signs twice', {
  timeout: 300_000 + RUNS * 10_000,
}, async () => {
  const codes = new Set();
  const network = await startTestNetwork({ consensus: 3, log: ({ code }) => codes.add(code) });
  onTestFinished(() => network.stop());
  // Validator 3 has signed nothing in an idle network, so a new home may take its place.
  await network.stop(3);
  const home = temporaryDirectory();
  await initHome(home, { genesis: network.genesis, seed: devnetSeed(3) });
  const peers = [0, 1, 2].map((index) => network.node(index).address);
  const processes = new ChildProcesses();
  onTestFinished(() => processes.stop('SIGKILL'));

  async function container() {
    const [program, ...args] = [...PREFIX, process.execPath, CONTAINER, JSON.stringify({ home, peers })];
    const child = processes.add(spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] }));
    await once(child, 'message');
    const ask = async (command) => {
      child.send(command);
      return (await once(child, 'message'))[0];
    };
    return { child, ask };
  }

  const random = seeded(1);
  const soon = (action) => delay(random.below(60)).then(action);
  /** Tries until the lock is free, as a supervisor does. */
  const takeOver = ({ ask }) => expect.poll(() => ask('start'), { timeout: 60_000, interval: 5 }).toBe('started');
  let [holder, other] = await Promise.all([container(), container()]);
  await takeOver(holder);
  for (let run = 0; run < RUNS; run++) {
    const load = network.propose({ kind: 'order', data: { run } });
    const kind = run < 4 ? run : random.below(4);
    if (kind === 0) {
      const answers = await Promise.all([holder.ask('propose'), soon(() => other.ask('start'))]);
      expect(answers).toEqual(['APPROVED', 'STORE_LOCKED']);
    } else if (kind === 1) {
      await holder.ask('stop');
      const answers = await Promise.all([holder, other].map(({ ask }) => soon(() => ask('start'))));
      expect(answers.toSorted()).toEqual(['STORE_LOCKED', 'started']);
      if (answers[1] === 'started') [holder, other] = [other, holder];
    } else {
      const end = kind === 2 ? () => holder.ask('stop') : () => processes.stop('SIGKILL', [holder.child]);
      await Promise.all([soon(end), soon(() => takeOver(other))]);
      [holder, other] = [other, kind === 2 ? holder : await container()];
    }
    expect([await holder.ask('propose'), (await load).decision]).toEqual(['APPROVED', 'APPROVED']);
  }
  expect(codes).not.toContain('EQUIVOCATION');
});
