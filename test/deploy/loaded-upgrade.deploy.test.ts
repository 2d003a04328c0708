import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { RecordsNetwork } from '../../bench/consensus/records/network.ts';
import { recordJson } from '../../bench/consensus/records/workload.ts';
import { wholePolicy } from '../../bench/pace/setup.ts';
import { mainFile } from '../cli/program.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { releasedProgram } from '../support/released-program.ts';
import { POLL } from './processes.ts';

const UNDER_WAY = 50;
/** An upgraded validator counts all earlier records again. On shared cores, a flood would add records almost as fast as it counts them. */
const PAUSE_MS = 1000;
/** Each validator must approve this many records in each stage of the upgrade. */
const RECORDS_PER_STAGE = 500;
const MAX_TRIES = 200;
const PLUGIN = `export default ({ agent }) => {
  agent.addModule('channel', ({ data }) => ({ verdict: data.channel === 'fax' ? 'reject' : 'abstain', weight: 10 }), ['loan']);
};`;

/** Keeps records under way at each client. A record is sent again with its key until it is approved. */
function startLoad(clients) {
  const approved = clients.map(() => []);
  let made = 0;
  let isLoaded = true;
  async function approve(client, record) {
    for (let tries = 0; tries < MAX_TRIES; tries++) {
      const outcome = await client.propose(record).catch(() => undefined);
      const id = outcome?.act === 'YES' ? outcome.id : outcome?.copyOf;
      if (id !== undefined) return id;
      await delay(500);
    }
    return `${record.key} was never approved`;
  }
  const loops = clients.flatMap((client, i) =>
    Array.from({ length: UNDER_WAY }, async () => {
      while (isLoaded) {
        approved[i].push(await approve(client, JSON.parse(recordJson(made++, true))));
        await delay(PAUSE_MS);
      }
    }),
  );
  return {
    approved,
    async [Symbol.asyncDispose]() {
      isLoaded = false;
      await Promise.all(loops);
    },
  };
}

test('a network of the last release is upgraded under load by restarts alone, and its programs go on', async ({
  skip,
}) => {
  const build = join(releasedProgram(LAST_RELEASE, skip), '../../..');
  const { connect } = await import(join(build, 'build/connect.js'));
  const plugin = join(temporaryDirectory(), 'channel.mjs');
  writeFileSync(plugin, PLUGIN);
  const options = { ...wholePolicy(build, 4), settingsOf: () => ['--plugin', plugin] };
  await RecordsNetwork.run(options, async (network) => {
    const { genesis, ports } = network;
    const clients = await Promise.all(ports.map((port) => connect(`http://127.0.0.1:${port}`, { genesis })));
    const byFax = JSON.parse(recordJson(0, false).replace('mobile', 'fax'));
    const pluginRejects = () =>
      expect.poll(async () => (await clients[0].propose(byFax)).decision, POLL).toBe('REJECTED');
    async function upgrade() {
      await using load = startLoad(clients);
      function everyoneApproves() {
        const before = load.approved.map(({ length }) => length);
        const fewest = () => Math.min(...load.approved.map(({ length }, i) => length - before[i]));
        return expect.poll(fewest, POLL).toBeGreaterThan(RECORDS_PER_STAGE);
      }
      await everyoneApproves();
      await pluginRejects();
      for (const i of ports.keys()) {
        await network.restart(i, mainFile());
        await everyoneApproves();
        await pluginRejects();
      }
      return load.approved;
    }
    const approved = (await upgrade()).flat().sort();

    for (const port of ports) {
      // The load has verified the proofs, and doing so again for each list would take minutes.
      const client = await connect(`http://127.0.0.1:${port}`);
      const listed = async () => (await Array.fromAsync(client.list())).filter(({ act }) => act === 'YES');
      await expect.poll(async () => (await listed()).map(({ id }) => id).sort(), POLL).toEqual(approved);
    }
  });
}, 600_000);
