/** The ways of a home with new keys to its first regular start: see "New keys" in docs/members.md. */
import assert from 'node:assert/strict';
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { call } from './client.ts';
import { eventually } from './eventually.ts';
import { UNKNOWN_WINDOWS } from './features.ts';
import type { Machine, Network } from './machine.ts';
import type { Member } from './model.ts';
import { start, stop } from './validators.ts';

/** Moves the new home `to` after the old validator has stopped. Returns the folders of both homes. */
export type Move = (network: Network, member: Member, to: string) => Promise<{ home: string; old: string }>;

function move(machine: Machine, from: string, to: string): string {
  machine.note(`$ mv ${from} ${to}`);
  renameSync(machine.path(from), machine.path(to));
  return to;
}

/** Another machine is a folder in which no relative path leads to an earlier home. */
export function moveAway(machine: Machine, folder: string): string {
  const there = join(machine.newName('machine'), 'srv');
  mkdirSync(machine.path(there), { recursive: true });
  return move(machine, folder, join(there, basename(folder)));
}

export const renameBoth: Move = async ({ machine }, { name, home }, to) => ({
  old: move(machine, home, machine.newName(`old-${name}`)),
  home: move(machine, to, machine.newName(`renamed-${name}`)),
});

export const takeOldPlace: Move = async ({ machine }, { home }, to) => ({
  old: move(machine, home, machine.newName(`${home}-old`)),
  home: move(machine, to, home),
});

export const goToOtherMachine: Move = async ({ machine }, member, to) => {
  const { home: old, release } = member;
  const home = moveAway(machine, to);
  await machine.pq(release, `backup --home ${old} --out last --last`);
  const last = move(machine, 'last', join(home, '..', 'last'));
  await machine.pq(release, `keys hand-over --home ${home} --from ${last}`);
  rmSync(machine.path(last), { recursive: true });
  return { home, old };
};

/** Starts the new home at other ports while the old validator runs, and stops it. It must say that it lacks data. */
export async function startEarly(network: Network, member: Member, home: string): Promise<void> {
  const { machine } = network;
  const early = { ...member, home, port: machine.newPort(), apiPort: machine.newPort(), signer: undefined };
  await start(network, early);
  const { missingParts = [] } = await eventually(`${home} answers`, () => call(early, 'Status'));
  for (const part of ['findings', 'windows', 'labels', 'forests', 'reasons', 'clients', 'owners', 'audit'])
    assert.ok(missingParts.includes(part), `${home} does not say that it lacks its ${part}`);
  const request = { kind: 'card', data: { customer: member.own.imports.at(-1)!.customer } };
  const { windows } = await eventually(`${home} shows its windows`, () => call(early, 'ShowWindows', request));
  assert.deepEqual(windows, UNKNOWN_WINDOWS);
  await stop(network, early, 'SIGTERM');
}
