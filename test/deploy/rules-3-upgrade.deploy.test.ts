import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HttpNode } from '../../src/client/http-node.ts';
import { decideAt, startFour, verifying } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { PATIENCE } from '../cli/running.ts';
import { releasedProgram } from '../support/released-program.ts';

test('a network of release 0.3.0 with rules 3 decides at each step of its upgrade', PATIENCE, async ({ skip }) => {
  const old = releasedProgram('cb91f39a', skip);
  const members = await startFour({ program: old, genesis: ['--consensus', '3'] });
  const { folder, names } = members;
  for (const name of names) {
    await members.stop(name);
    // The quorum now needs all three others, whichever releases they run.
    await decideAt(members, name === 'dave' ? 'alice' : 'dave', `without ${name}`);
    members.start(name, name, mainFile());
    await members.ready(name);
    await decideAt(members, name, `with ${name}`);
  }

  const clients = await Promise.all(names.map((name) => verifying(members, name)));
  for (const name of names) {
    const which = { kind: 'loan', key: `without ${name}` };
    const { id, commit } = await clients[0].get(which);
    for (const client of clients)
      await expect.poll(() => client.get(which), SOON).toMatchObject({ id, commit, act: 'YES', verified: true });
  }

  const dave = new HttpNode(members.apiOf('dave'), undefined);
  const answer = await dave.call('Get', { kind: 'loan', key: 'with dave', proof: true }, 30_000);
  writeFileSync(join(folder, 'answer.json'), JSON.stringify(answer));
  const { stdout } = await runPq(folder, 'verify answer.json --genesis genesis.json --json', old);
  expect(JSON.parse(stdout)).toMatchObject({ verified: true, accepted: true });
});
