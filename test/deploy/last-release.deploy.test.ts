import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { startFour, verifying } from '../cli/disaster.ts';
import { runPq, SOON } from '../cli/members.ts';
import { mainFile } from '../cli/program.ts';
import { LAST_RELEASE } from '../compatibility/release.ts';
import { releasedProgram } from '../support/released-program.ts';

const KIND = 'masked.card';
const SCHEMA = { type: 'object', properties: { customer: { type: 'string' }, terminal: { type: 'string' } } };

function configOf(name: string, folder: string): string {
  const write = (file, text) => writeFileSync(join(folder, name, file), text, { mode: 0o600 });
  write('own.secret', randomBytes(32).toString('hex'));
  write('shared.secret', 'c4'.repeat(32));
  write('card.json', JSON.stringify(SCHEMA));
  write('loan.json', JSON.stringify({ type: 'object', properties: { risk: { type: 'number' } } }));
  return `models: [${name}.json]
schemas: {${KIND}: home:card.json, loan: home:loan.json}
masks: {${KIND}: {shared: [terminal], secret: home:own.secret, sharedSecret: home:shared.secret}}
lists: {blocked: [T-9]}
rules: {${KIND}: [{when: terminal in blocked, verdict: reject}, {otherwise: approve}]}`;
}

test('a network of the last release decides masked records at each step of its upgrade', async ({ skip }) => {
  const old = releasedProgram(LAST_RELEASE, skip);
  const members = await startFour({ program: old, configOf });
  const { folder, names } = members;
  const decided = [];
  async function decideBothAt(name, key) {
    const client = await verifying(members, name);
    for (const [terminal, decision] of Object.entries({ 'T-1': 'APPROVED', 'T-9': 'REJECTED' })) {
      const record = { kind: KIND, key: `${key} ${terminal}`, data: { customer: 'Ada', terminal } };
      // On a busy machine, a vote may be late. The record then expires, and is sent again.
      await expect.poll(() => client.propose(record).catch(String), SOON).toMatchObject({ decision, verified: true });
      const { id, commit } = await client.get({ kind: KIND, key: record.key });
      decided.push({ id, commit, decision });
    }
  }

  for (const name of names) {
    await members.stop(name);
    // The quorum now needs all three others, whichever releases they run.
    await decideBothAt(name === 'dave' ? 'alice' : 'dave', `without ${name}`);
    members.start(name, name, mainFile());
    await members.ready(name);
    await decideBothAt(name, `with ${name}`);
  }

  for (const name of names) {
    const client = await verifying(members, name);
    for (const each of decided)
      await expect.poll(() => client.get(each.id), SOON).toMatchObject({ ...each, verified: true });
  }

  const dave = new HttpNode(members.apiOf('dave'), undefined);
  const answer = await dave.call('Get', { kind: KIND, key: 'with dave T-1', proof: true, votes: true }, 30_000);
  writeFileSync(join(folder, 'answer.json'), JSON.stringify(answer));
  const { stdout } = await runPq(folder, 'verify answer.json --genesis genesis.json --json', old);
  expect(JSON.parse(stdout)).toMatchObject({ verified: true, accepted: true, plain: { data: { customer: 'Ada' } } });
}, 600_000);
