/** The steps of "Change who decides" in docs/members.md. */

import assert from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { ask, metricsOf } from './client.ts';
import { eventually } from './eventually.ts';
import type { Network } from './machine.ts';
import { type Member, THIS_RELEASE } from './model.ts';
import { type Move, startEarly } from './moves.ts';
import { giveData, importRows, noteAudit, replaceGuest } from './own-data.ts';
import { newSigner, type Transport } from './signers.ts';
import { backUp, cheapenKeystore, configure, newValidator, ready, start, stop } from './validators.ts';

/** The chain of epochs. It is written again after each change. */
export const EPOCHS = 'epochs.bin';

/** The options with which a home that does not run learns the newest committee. The genesis document is enough to reach a founder. */
function committeeOptions({ model }: Network): string {
  const founder = model.signing.find(({ keyEpoch }) => keyEpoch === 0);
  return founder ? `--endpoint 127.0.0.1:${founder.port}` : `--epochs ${EPOCHS}`;
}

/** All members that sign approve a change, and one that is not `concerned` proposes it. */
export async function agree(network: Network, change: string, concerned?: Member): Promise<void> {
  const { machine, model } = network;
  const proposer = model.signing.findLast((member) => member !== concerned)!;
  const propose = `committee propose --home ${proposer.home} ${change}`;
  const line = /^.*ends epoch \d+$/m.exec(await machine.pq(proposer.release, `${propose} --dry-run`))![0];
  const approved = model.signing.map(async (member) => {
    const { home, release } = member;
    await machine.pq(release, `committee approve --home ${home} ${change}`);
    noteAudit(member, `approvals added ${line}`);
  });
  await Promise.all(approved);
  const sealedCommit = model.samples.at(-1)!.commit;
  assert.match(await machine.pq(proposer.release, propose), /^APPROVED/m);
  model.epoch++;
  model.sealedCommit = sealedCommit;
  await writeEpochs(network, proposer);
}

export function writeEpochs({ machine, model }: Network, { home, release }: Member): Promise<void> {
  return eventually(`the chain of epochs reaches epoch ${model.epoch}`, async () => {
    const written = await machine.pq(release, `committee chain --home ${home} --out ${EPOCHS} --json`);
    assert.equal(JSON.parse(written).epoch, model.epoch);
  });
}

/** Stops a validator whose keys have left the committee. If it runs, it must first say that it is not ready. */
async function retire(network: Network, member: Member): Promise<void> {
  if (member.condition === 'signs') {
    await eventually(`${member.home} is not ready without its place`, async () => {
      assert.equal((await ask(member, '/readyz')).status, 503);
    });
  }
  await stop(network, member, 'SIGTERM');
}

/** A new validator joins, a member leaves, or both. */
export async function changeMembers(network: Network, joins: boolean, leaver?: Member): Promise<void> {
  const { machine, model } = network;
  const release = model.outdated.length === model.members.length ? model.members[0]!.release : THIS_RELEASE;
  const newcomer = joins ? await newValidator(network, release) : undefined;
  const change = leaver ? [`--leave ${leaver.name}`] : [];
  if (newcomer) {
    const { home } = newcomer;
    const options = `--out ${home}-keys.json ${committeeOptions(network)} --genesis genesis.json`;
    await machine.pq(release, `committee consent --home ${home} ${options}`);
    change.push(`--join ${home}-keys.json`);
  }
  await agree(network, change.join(' '), leaver);
  model.members = model.members.filter((member) => member !== leaver);
  if (newcomer) {
    newcomer.keyEpoch = model.epoch;
    model.members.push(newcomer);
    await start(network, newcomer, `start --home ${newcomer.home} --genesis genesis.json`);
    await ready(newcomer);
    await backUp(network, newcomer);
  }
  if (leaver) await retire(network, leaver);
}

export interface Rotation {
  /** The new key is in a signer, and not in the keystore. */
  readonly transport?: Transport;
  readonly move?: Move;
  readonly startsEarly?: true;
}

/**
 * Gives a member new keys. The old validator gets more data before and after the decision. The new home starts with the command that
 * `pq keys rotate` prints, and the old one is deleted after the hand-over.
 */
export async function rotate(
  network: Network,
  member: Member,
  { transport, move, startsEarly }: Rotation = {},
): Promise<void> {
  const { machine, model } = network;
  const to = machine.newName(member.name);
  const signer = transport && (await newSigner(machine, transport));
  const options = [
    ...(member.condition === 'signs' ? [] : [committeeOptions(network)]),
    ...(signer || member.signer ? [`--signer ${signer?.address ?? 'openssl'}`] : []),
    ...(signer?.tls ? [`--signer-tls ${signer.tls.validator}`] : []),
  ];
  const printed = await makeKeys(network, member, [`--to ${to}`, ...options].join(' '));
  await cheapenKeystore(network, to, member.release);
  const getsData = member.condition === 'signs' && model.hasOwnData(member);
  if (startsEarly) await startEarly(network, member, to);
  if (getsData) await giveData(network, member);
  await agree(network, /--rotate \S+/.exec(printed)![0], member);
  if (getsData) await Promise.all([importRows(network, member), replaceGuest(network, member)]);
  await retire(network, member);
  const { home, old } = (await move?.(network, member, to)) ?? { home: to, old: member.home };
  const own = structuredClone(member.own);
  Object.assign(member, { home, own, signer, keyEpoch: model.epoch, isRestored: false });
  await start(network, member, /\$ (?:npx )?pq (start .*)/.exec(printed)![1]!.replace(to, home));
  await ready(member);
  const awaited = machine.path(home, 'previous-home.json');
  await eventually(`the hand-over to ${home} ends`, async () => assert.ok(!existsSync(awaited)));
  rmSync(machine.path(old), { recursive: true });
  if (member.retainsAll) {
    assert.equal((await metricsOf(member)).pq_oldest_block_commit, 1, `the oldest commit of ${to}, with retain: all`);
  }
  await backUp(network, member);
}

/** Runs `pq keys rotate`. It may refuse `retain: all`, and the operator then removes this setting. */
export async function makeKeys(network: Network, member: Member, options: string): Promise<string> {
  const line = `keys rotate --home ${member.home} ${options}`;
  configure(network, member);
  const { code, stdout, stderr } = await network.machine.attempt(member.release, line);
  if (code === 0) return stdout;
  assert.ok(member.retainsAll && stderr.includes('retain'), `pq ${line} ended with ${code}:\n${stdout}${stderr}`);
  member.retainsAll = false;
  return makeKeys(network, member, options);
}
