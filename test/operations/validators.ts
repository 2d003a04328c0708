/** The manual's steps for one validator: make its home, start it, stop it, and back it up. */

import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { readKeys, writeKeystore } from '../../src/store/keystore.ts';
import { ask, call } from './client.ts';
import { eventually } from './eventually.ts';
import { featureSettings, SHARED_MODEL, UNKNOWN_WINDOWS, writeFeatureFiles } from './features.ts';
import type { Network } from './machine.ts';
import { isAtLeast, type Member, OwnData, type Release, THIS_RELEASE } from './model.ts';
import { carriedBy, giveAfterStart } from './own-data.ts';
import { startSigner } from './signers.ts';

const FOUNDERS = 4;
const NAMES = ['alice', 'bob', 'carol', 'dave', 'erin', 'frank', 'grace', 'heidi', 'ivan', 'judy', 'karl', 'lena'];
const SHORT_LOG = { retain: 20, snapshotEvery: 50 };
const LOWEST_SCRYPT_N = 2 ** 14;

export function hasNameLeft({ everJoined }: Network['model']): boolean {
  return everJoined < NAMES.length;
}

/** Runs `pq init`. The result is no member yet. */
export async function newValidator({ machine, model }: Network, release: Release): Promise<Member> {
  const name = NAMES[model.everJoined++]!;
  const [port, apiPort] = [machine.newPort(), machine.newPort()];
  await machine.pq(release, `init --home ${name} --name ${name} --address 127.0.0.1:${port}`);
  await cheapenKeystore({ machine, model }, name, release);
  return {
    name,
    port,
    apiPort,
    folder: machine.folder,
    home: name,
    own: new OwnData(),
    release,
    condition: 'down',
    keyEpoch: 0,
    retainsAll: false,
  };
}

/** Every start and every `pq doctor` opens the keystore. Those of earlier releases stay as they were written. */
export async function cheapenKeystore({ machine }: Network, home: string, release: Release): Promise<void> {
  if (release !== THIS_RELEASE) return;
  const [file, password] = [machine.path(home, 'keystore.json'), process.env.PQ_PASSWORD!];
  const { seed, signerKey } = await readKeys(file, password);
  await writeKeystore(file, seed, password, { signerKey, scryptN: LOWEST_SCRYPT_N, overwrite: true });
}

/** Sets up a network of four, and starts it. */
export async function found(network: Network, release: Release): Promise<void> {
  const { machine, model } = network;
  writeFeatureFiles(machine);
  model.members = await Promise.all(Array.from({ length: FOUNDERS }, () => newValidator(network, release)));
  const entries = model.members.map(({ home }) => `${home}/validator.json`);
  model.hasSharedModel = isAtLeast(model.members[0]!, '6a719d6f');
  const shared = model.hasSharedModel ? ` --shared-model ${SHARED_MODEL}` : '';
  await machine.pq(release, `genesis create ${entries.join(' ')} --chain loans${shared}`);
  // The manual of this release told one member to keep all blocks.
  model.members[0]!.retainsAll = release === '5bab973';
  for (const member of model.members) {
    await start(network, member, `start --home ${member.home} --genesis genesis.json`);
  }
  await Promise.all(model.members.map(ready));
  await Promise.all(model.members.map((member) => backUp(network, member)));
}

/** Brings the member's config.yaml up to date. No member ever gets the setting `peers`. */
export function configure({ machine, model }: Network, member: Member): void {
  const { home, port, apiPort, retainsAll } = member;
  const file = machine.path(home, 'config.yaml');
  const { retain: _, ...kept } = parse(readFileSync(file, 'utf8')) ?? {};
  const own = {
    listen: `127.0.0.1:${port}`,
    api: `127.0.0.1:${apiPort}`,
    ...featureSettings({ machine, model }, member),
  };
  const history = retainsAll ? { retain: 'all' } : model.hasShortLogs && SHORT_LOG;
  writeFileSync(file, stringify({ ...kept, ...own, ...history }));
}

/** Starts the validator, and its signer if that does not run. */
export async function start(network: Network, member: Member, line = `start --home ${member.home}`): Promise<void> {
  const { machine } = network;
  configure(network, member);
  if (member.signer && !machine.processes.has(member.signer.home)) await startSigner(machine, member.signer);
  machine.start(member.home, member.release, line);
  member.hasNewData = false;
  member.condition = member.isRestored ? 'follows' : 'signs';
}

export function ready(member: Member): Promise<void> {
  return eventually(`${member.name} is ready`, async () => {
    const { status, text } = await ask(member, '/readyz');
    assert.ok(status === 200, text);
  });
}

/** Stops the validator and its signer. */
export async function stop({ machine }: Network, member: Member, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  if (member.condition !== 'lost') member.condition = 'down';
  await machine.stop(member.home, signal);
  if (member.signer) await machine.stop(member.signer.home, signal);
}

export async function backUp(network: Network, member: Member): Promise<void> {
  const { machine, model } = network;
  await giveAfterStart(network, member);
  const own = carriedBy('backup', model, member);
  member.backup = { folder: machine.newName(`backup-${member.name}`), epoch: model.epoch, own };
  await machine.pq(member.release, `backup --home ${member.home} --out ${member.backup.folder}`);
}

/** After a backup of an earlier release, the windows must be unknown until the operator accepts the loss. */
export async function acceptLostWindows(network: Network, member: Member): Promise<void> {
  if (!member.own.lacksWindows || member.release !== THIS_RELEASE || !network.model.hasOwnData(member)) return;
  const request = { kind: 'card', data: { customer: member.name } };
  const { windows } = await eventually(`${member.name} shows its windows`, () => call(member, 'ShowWindows', request));
  assert.deepEqual(windows, UNKNOWN_WINDOWS);
  assert.ok((await call(member, 'Status')).missingParts?.includes('windows'), `${member.name} names no loss`);
  await stop(network, member, 'SIGTERM');
  await network.machine.pq(THIS_RELEASE, `keys hand-over --home ${member.home} --accept-loss windows forests`);
  member.own.lacksWindows = false;
  await start(network, member);
}

/** The member loses its disk, and copies its backup to a new folder. A signer has its own disk. */
export async function loseData(network: Network, member: Member): Promise<void> {
  const { machine } = network;
  await stop(network, member, 'SIGKILL');
  rmSync(machine.path(member.home), { recursive: true });
  member.home = machine.newName(`restored-${member.name}`);
  member.condition = 'lost';
  member.isRestored = true;
  member.own = structuredClone(member.backup!.own);
  cpSync(machine.path(member.backup!.folder), machine.path(member.home), { recursive: true });
}
