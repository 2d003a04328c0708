/** The events of a network's life, and the states in which the manual allows each. A new event is one entry of {@link EVENTS}. */

import assert from 'node:assert/strict';
import { makeCheckpoint } from './checkpoint.ts';
import { checkDeciding } from './checks/decisions.ts';
import { checkMonitoring } from './checks/monitoring.ts';
import { call, decide, metricsOf, underLoad } from './client.ts';
import { changeMembers, EPOCHS, type Rotation, rotate } from './committee.ts';
import { eventually } from './eventually.ts';
import type { Network } from './machine.ts';
import { type Member, type Model, THIS_RELEASE } from './model.ts';
import { goToOtherMachine, moveAway, renameBoth, takeOldPlace } from './moves.ts';
import { giveData, replaceGuest } from './own-data.ts';
import { recover } from './recovery.ts';
import { startSigner, writeCertificates } from './signers.ts';
import { backUp, hasNameLeft, loseData, ready, start, stop } from './validators.ts';

const MEMBERS = { fewest: 4, most: 5 };
const SEGMENT_COMMITS = 5000;
/** By default, a network keeps its records for 30 days. */
const MONTH_MS = 31 * 86_400_000;

export interface Event {
  /** How often it is drawn, compared with the other events that are allowed. */
  readonly weight: number;
  /** Whether the manual allows it now, with this member as its subject. An event for the whole network ignores the member. */
  readonly allows: (model: Model, member: Member) => boolean;
  readonly run: (network: Network, member: Member) => Promise<void>;
  readonly isForAll?: true;
}

const signs = ({ condition }: Member): boolean => condition === 'signs';
const isUpgraded = ({ release }: Member): boolean => release === THIS_RELEASE;
const mayStop = (model: Model, member: Member): boolean => signs(member) && model.decidesWithout(member);

/**
 * Earlier releases have known faults after several changes, so their network makes only one. During an upgrade, a new home needs two
 * upgraded peers for its snapshot and its archive.
 */
function mayChangeCommittee({ outdated, members, epoch }: Model): boolean {
  return outdated.length <= 1 || (outdated.length === members.length && epoch === 0);
}

function mayRotate(model: Model, member: Member): boolean {
  return mayChangeCommittee(model) && model.decidesWithout(member) && (isUpgraded(member) || model.epoch === 0);
}

function unusualRotation(rotation: Rotation): Event {
  return {
    weight: 3,
    allows: (model, member) => signs(member) && mayRotate(model, member),
    run: (network, member) => rotate(network, member, rotation),
  };
}

/** A validator with `retain: all` takes no snapshot, so its copy could not follow peers that began with one. */
function mayLoseData(model: Model, member: Member): boolean {
  return model.decidesWithout(member) && !member.retainsAll && member.condition !== 'lost';
}

export const EVENTS: Readonly<Record<string, Event>> = {
  join: {
    weight: 3,
    isForAll: true,
    allows: (model) =>
      mayChangeCommittee(model) &&
      hasNameLeft(model) &&
      model.members.length < MEMBERS.most &&
      model.decidesWithout(undefined, model.members.length + 1),
    run: (network) => changeMembers(network, true),
  },
  leave: {
    weight: 3,
    allows: (model, member) =>
      mayChangeCommittee(model) &&
      model.members.length > MEMBERS.fewest &&
      model.decidesWithout(member, model.members.length - 1),
    run: (network, member) => changeMembers(network, false, member),
  },
  replace: {
    weight: 2,
    allows: (model, member) => mayChangeCommittee(model) && hasNameLeft(model) && model.decidesWithout(member),
    run: (network, member) => changeMembers(network, true, member),
  },
  'new-keys': { weight: 5, allows: mayRotate, run: (network, member) => rotate(network, member) },
  'new-keys-renamed': unusualRotation({ move: renameBoth }),
  'new-keys-in-place': unusualRotation({ move: takeOldPlace }),
  'new-keys-elsewhere': unusualRotation({ move: goToOtherMachine }),
  'early-start': unusualRotation({ startsEarly: true }),
  'move-home': {
    weight: 2,
    allows: (model, member) => mayStop(model, member),
    async run(network, member) {
      await stop(network, member, 'SIGTERM');
      member.home = moveAway(network.machine, member.home);
      await start(network, member);
    },
  },
  backup: {
    weight: 3,
    allows: (_, member) => signs(member),
    async run(network, member) {
      await replaceGuest(network, member);
      await giveData(network, member);
      await backUp(network, member);
      if (isUpgraded(member)) await network.machine.pq(THIS_RELEASE, `doctor --home ${member.backup!.folder}`);
    },
  },
  'restore-with-new-keys': {
    weight: 4,
    allows: (model, member) => mayLoseData(model, member) && mayRotate(model, member),
    async run(network, member) {
      await loseData(network, member);
      await rotate(network, member);
    },
  },
  'pass-month': {
    weight: 4,
    isForAll: true,
    allows: (model) => model.month === 0 && model.members.every(signs),
    run: passMonth,
  },
  'socket-signer': {
    weight: 2,
    allows: (model, member) => isUpgraded(member) && mayRotate(model, member),
    run: (network, member) => rotate(network, member, { transport: 'socket' }),
  },
  'tls-signer': {
    weight: 3,
    allows: (model, member) => isUpgraded(member) && mayRotate(model, member),
    run: (network, member) => rotate(network, member, { transport: 'tls' }),
  },
  'signer-outage': {
    weight: 2,
    allows: (_, member) => signs(member) && member.signer !== undefined,
    run: (network, member) => restartSigner(network, member),
  },
  'renew-certificates': {
    weight: 6,
    allows: (_, member) => signs(member) && member.signer?.tls !== undefined,
    run(network, member) {
      writeCertificates(network.machine, member.signer!.tls!);
      return restartSigner(network, member);
    },
  },
  upgrade: {
    weight: 6,
    allows: (model, member) => !isUpgraded(member) && member.condition !== 'lost' && model.decidesWithout(member),
    run: upgrade,
  },
  'upgrade-all': {
    weight: 6,
    isForAll: true,
    allows: ({ outdated, members }) => outdated.length > 1 && members.every(signs),
    async run(network) {
      for (const member of network.model.outdated) await upgrade(network, member);
    },
  },
  stop: { weight: 1, allows: mayStop, run: (network, member) => stop(network, member, 'SIGTERM') },
  crash: { weight: 1, allows: mayStop, run: (network, member) => stop(network, member, 'SIGKILL') },
  start: {
    weight: 3,
    allows: (_, { condition }) => condition === 'down',
    run: (network, member) => start(network, member),
  },
  'lose-data': { weight: 2, allows: mayLoseData, run: loseData },
  'restore-backup': {
    weight: 3,
    allows: (model, member) => member.condition === 'lost' || mayLoseData(model, member),
    async run(network, member) {
      if (member.condition !== 'lost') await loseData(network, member);
      // The manual asks for the chain of epochs if all others have got new keys meanwhile.
      const knowsNobody = network.model.signing.every(({ keyEpoch }) => keyEpoch > member.backup!.epoch);
      await start(network, member, `start --home ${member.home}${knowsNobody ? ` --epochs ${EPOCHS}` : ''}`);
    },
  },
  'lose-two-disks': {
    weight: 2,
    allows: (model, member) => model.outdated.length === 0 && !member.isRestored,
    run(network, member) {
      const { members } = network.model;
      const next = members[(members.indexOf(member) + 1) % members.length]!;
      return recover(network, [member, members.find(({ isRestored }) => isRestored) ?? next]);
    },
  },
  'long-absence': {
    weight: 3,
    allows: (model, member) =>
      model.outdated.length === 0 && model.decidesWithout(member) && member.condition !== 'lost',
    run: stayAway,
  },
  'shorten-logs': {
    weight: 4,
    isForAll: true,
    allows: (model) => model.outdated.length === 0 && !model.hasShortLogs,
    run: shortenLogs,
  },
  'retain-all': {
    weight: 1,
    allows: (model, member) => !model.hasShortLogs && !member.retainsAll && mayStop(model, member),
    async run(network, member) {
      await stop(network, member, 'SIGTERM');
      member.retainsAll = true;
      await start(network, member);
    },
  },
  'fill-segment': {
    weight: 20,
    isForAll: true,
    // A segment of an earlier release, or its first snapshot, is what an upgrade finds in a real home.
    allows: (model) => !model.hasFullSegment && model.outdated.length === model.members.length,
    run: fillSegment,
  },
  checkpoint: {
    weight: 4,
    allows: (model, member) => model.outdated.length === 0 && model.sealedCommit > 0 && signs(member),
    run: makeCheckpoint,
  },
  'restart-all': { weight: 2, isForAll: true, allows: () => true, run: (network) => restartAll(network, 'SIGTERM') },
  'crash-all': { weight: 1, isForAll: true, allows: () => true, run: (network) => restartAll(network, 'SIGKILL') },
};

async function upgrade(network: Network, member: Member): Promise<void> {
  await stop(network, member, 'SIGTERM');
  await decide(network.model, network.model.signing[0]!);
  member.release = THIS_RELEASE;
  await start(network, member);
  if (signs(member)) await ready(member);
}

/** The validator keeps running. */
async function restartSigner(network: Network, member: Member): Promise<void> {
  await network.machine.stop(member.signer!.home, 'SIGKILL');
  member.condition = 'signer down';
  await checkMonitoring(network);
  await startSigner(network.machine, member.signer!);
  member.condition = 'signs';
}

/** Stops the members one by one, and looks at the monitoring when the rest is no quorum. */
async function restartAll(network: Network, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const { model } = network;
  const { running } = model;
  while (model.hasQuorum) await stop(network, model.signing.at(-1)!, signal);
  await checkMonitoring(network);
  await Promise.all(model.running.map((member) => stop(network, member, signal)));
  for (const member of running) await start(network, member);
}

/** All members are down for a month. They then delete the records, and the open cases pass their deadline. */
async function passMonth(network: Network): Promise<void> {
  const { machine, model } = network;
  await Promise.all(model.members.map((member) => stop(network, member, 'SIGTERM')));
  machine.passTime(MONTH_MS);
  model.month++;
  model.deletedSamples = model.samples.length;
  for (const member of model.members) await start(network, member);
  const confirmed = model.members.map(async (member) => {
    await eventually(`${member.name} answers`, () => call(member, 'Status'));
    await machine.pq(member.release, `clock confirm --home ${member.home} --now ${machine.now()}`);
  });
  await Promise.all(confirmed);
  await checkDeciding(network);
  const { id } = model.samples[model.deletedSamples - 1]!;
  for (const member of model.members) {
    await eventually(`${member.name} deletes old records`, async () => {
      assert.equal((await call(member, 'Get', { id, votes: true })).record, undefined);
    });
  }
}

/** All members lower `retain` and `snapshotEvery`, so that new homes begin with a snapshot, as in an old network. */
async function shortenLogs(network: Network): Promise<void> {
  const { model } = network;
  model.hasShortLogs = true;
  for (const member of model.members) member.retainsAll = false;
  for (const member of model.running) {
    await stop(network, member, 'SIGTERM');
    await start(network, member);
  }
}

/** The member is down until all peers have deleted its next commit. */
async function stayAway(network: Network, member: Member): Promise<void> {
  const { model } = network;
  await stop(network, member, 'SIGTERM');
  if (!model.hasShortLogs) await shortenLogs(network);
  const missed = await decide(model, model.signing[0]!);
  model.samples.push(missed);
  // The log reaches back to the newest snapshot that all validators write.
  if (model.hasFullSegment) await fillSegment(network);
  await underLoad(model, 0, async () => {
    for (const peer of model.running) {
      await eventually(`${peer.name} deletes old blocks`, async () => {
        assert.ok((await metricsOf(peer)).pq_oldest_block_commit! > missed.commit);
      });
    }
  });
  await start(network, member);
}

/** Decides records until the next multiple of 5 000 commits is final. */
async function fillSegment({ model }: Network): Promise<void> {
  const member = model.signing[0]!;
  const { commit } = await decide(model, member);
  const last = Math.ceil(commit / SEGMENT_COMMITS) * SEGMENT_COMMITS;
  while ((await decide(model, member)).commit <= last);
  model.sealedCommit = last;
  model.hasFullSegment = true;
}
