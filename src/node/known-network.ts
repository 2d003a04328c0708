/**
 * The files with which a home finds its network after the keys and addresses of genesis have changed: the chain of epochs, and the members'
 * addresses. A validator keeps them current in `data/`. A home without history gets them from the command that makes it.
 */

import { existsSync, readFileSync, statSync } from 'node:fs';
import { parseJson } from '../common/json.ts';
import { homePaths } from '../disk/home-layout.ts';
import { replaceFile } from '../disk/replace-file.ts';
import type { Genesis } from '../protocol/committee/genesis.ts';
import { MAX_CHAIN_BYTES } from '../protocol/proofs/epoch-chain.ts';
import { parseEndpoint } from '../qzmq/endpoint.ts';

const ADDRESSES_VERSION = 1;
const MAX_JSON_BYTES = 4 * 1024 * 1024;

/** A member of the current committee. Its keys are hex. */
export interface NodeMember
  extends Pick<Genesis['validators'][number], 'name' | 'publicKey' | 'ed25519Key' | 'gateKey'> {
  /** The address at which this node dials it, HOST:PORT. */
  readonly endpoint?: string | undefined;
  /** True if its stake is a quorum by itself. */
  readonly isQuorum?: boolean;
}

export interface KnownAddress {
  /** The member that was at this address. Absent if it is only known that some validator was. */
  readonly name?: string;
  /** HOST:PORT. */
  readonly endpoint: string;
}

export interface KnownNetwork {
  /** The encoded chain of epochs from genesis. */
  readonly chain?: Uint8Array | undefined;
  /** If a name has two addresses, the first one is used. */
  readonly addresses: readonly KnownAddress[];
}

/** Tells a new home or a backup how to find the network. A start checks the chain against genesis. */
export function giveNetwork(home: string, { chain, addresses }: KnownNetwork): void {
  const distinct = new Map(addresses.toReversed().map((address) => [address.name ?? ` ${address.endpoint}`, address]));
  const text = JSON.stringify({ version: ADDRESSES_VERSION, addresses: [...distinct.values()].reverse() }, null, 2);
  replaceFile(homePaths(home).givenAddresses, `${text}\n`);
  if (chain !== undefined) replaceFile(homePaths(home).givenEpochs, chain);
}

/** Gives a home the addresses of another one that it lacks. They get no names, because either home may have the newer address of a member. */
export function addAddresses(from: string, home: string): void {
  const known = new Set(knownAddresses(home).map(({ endpoint }) => endpoint));
  const added = knownAddresses(from).flatMap(({ endpoint }) => (known.has(endpoint) ? [] : { endpoint }));
  if (added.length > 0) giveNetwork(home, { addresses: [...givenAddresses(home), ...added] });
}

/** The newest chain and addresses that a home has, for {@link giveNetwork}. */
export function knownNetwork(home: string): KnownNetwork {
  const file = chainFile(home);
  return { chain: file === undefined ? undefined : readFileSync(file), addresses: knownAddresses(home) };
}

/** The file with the longest chain of epochs in a home; undefined if there is none. */
export function chainFile(home: string): string | undefined {
  const [kept, given] = [homePaths(home).epochs, homePaths(home).givenEpochs];
  const longer = sizeOf(given, MAX_CHAIN_BYTES) > sizeOf(kept, MAX_CHAIN_BYTES) ? given : kept;
  return sizeOf(longer, MAX_CHAIN_BYTES) > 0 ? longer : undefined;
}

/** The addresses that a home knows, newest first. A damaged file or entry counts as absent. */
export function knownAddresses(home: string, genesis?: Genesis): KnownAddress[] {
  return addressesIn([...(notedMembers(home) ?? []), ...givenAddresses(home), ...(genesis?.validators ?? [])]);
}

function givenAddresses(home: string): KnownAddress[] {
  const file = jsonIn(homePaths(home).givenAddresses) as { version?: unknown; addresses?: unknown } | null | undefined;
  return file?.version === ADDRESSES_VERSION && Array.isArray(file.addresses) ? addressesIn(file.addresses) : [];
}

function addressesIn(entries: readonly unknown[]): KnownAddress[] {
  return entries.flatMap((entry) => {
    const { name, endpoint } = (entry ?? {}) as Readonly<Record<string, unknown>>;
    if (typeof endpoint !== 'string' || parseEndpoint(endpoint) === undefined) return [];
    return typeof name === 'string' ? { name, endpoint } : { endpoint };
  });
}

/** A member keeps its name when it gets new keys, and mostly its address too. */
export function addressOf(addresses: readonly KnownAddress[], name: string): string | undefined {
  return addresses.find((address) => address.name === name)?.endpoint;
}

/** The members of the newest committee that the validator knew. Undefined if it has never run, or if the file is damaged. */
export function notedMembers(home: string): readonly NodeMember[] | undefined {
  const members = jsonIn(homePaths(home).members);
  const isMember = (member: Readonly<Record<string, unknown>> | null): boolean =>
    ['name', 'publicKey', 'ed25519Key', 'gateKey'].every((field) => typeof member?.[field] === 'string');
  return Array.isArray(members) && members.every(isMember) ? members : undefined;
}

export function noteMembers(home: string, members: readonly NodeMember[]): void {
  replaceFile(homePaths(home).members, JSON.stringify(members));
}

export function noteChain(home: string, chain: Uint8Array): void {
  replaceFile(homePaths(home).epochs, chain);
}

/** 0 for a file that is missing or too large. */
function sizeOf(file: string, maxBytes: number): number {
  const stats = existsSync(file) ? statSync(file) : undefined;
  return stats?.isFile() && stats.size <= maxBytes ? stats.size : 0;
}

function jsonIn(file: string): unknown {
  try {
    return sizeOf(file, MAX_JSON_BYTES) === 0 ? undefined : parseJson(readFileSync(file, 'utf8'));
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}
