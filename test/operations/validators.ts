/** The manual's steps for one validator: make its home, start it, stop it, and back it up. */

import assert from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { readKeys, writeKeystore } from '../../src/store/keystore.ts';
import { ask } from './client.ts';
import { eventually } from './eventually.ts';
import { featureSettings, SHARED_MODEL, writeFeatureFiles } from './features.ts';
import type { Network } from './machine.ts';
import { type Member, OwnData, type Release, THIS_RELEASE } from './model.ts';
import { giveAfterStart } from './own-data.ts';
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
  await machine.pq(release, `genesis create ${entries.join(' ')} --chain loans --shared-model ${SHARED_MODEL}`);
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
  const own = structuredClone(member.own);
  member.backup = { folder: machine.newName(`backup-${member.name}`), epoch: model.epoch, own };
  await machine.pq(member.release, `backup --home ${member.home} --out ${member.backup.folder}`);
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
