/** The homes of `pq node` without `--home`, relative to the working directory. */
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { DEFAULT_PARAMETERS, type Genesis } from '../protocol/committee/genesis.ts';
import { statedRecordBytes } from '../protocol/committee/record-limit.ts';
import { DEFAULT_RECORD_BYTES } from '../protocol/constants.ts';
import { MAX_DEVNET_VALIDATORS } from '../validator/devnet.ts';

/** A node's home in a new network, its home up to release 0.5.0, and the target of a link from there. */
interface Paths {
  readonly home: string;
  readonly oldHome: string;
  readonly target: string;
}

/**
 * The homes of all nodes that a network may get, beginning with that of node 1. Up to release 0.5.0, their numbers began at 0. Such a
 * network keeps its numbers. New networks have another folder, so that no path can mean two nodes.
 */
export function devnetHomes(genesis: Genesis): string[] {
  const all = Array.from({ length: MAX_DEVNET_VALIDATORS }, (_, index) => pathsOf(genesis, index));
  const { home, oldHome } = all[0]!;
  const isOld = existsSync(dirname(oldHome)) && !existsSync(dirname(home)) && !all.some(isLinked);
  return all.map((paths) => (isOld ? paths.oldHome : paths.home));
}

function pathsOf({ validators, parameters: { openMs }, application }: Genesis, index: number): Paths {
  const bytes = statedRecordBytes({ application });
  const size = bytes === DEFAULT_RECORD_BYTES ? '' : `-records-${bytes}`;
  const name = `${validators.length}${openMs === DEFAULT_PARAMETERS.openMs ? '' : `-open-${openMs}`}${size}`;
  const home = join('.pq', `devnet-of-${name}`, `node-${index + 1}`);
  const oldHome = join('.pq', `devnet-${name}`, `node-${index}`);
  return { home, oldHome, target: relative(dirname(oldHome), home) };
}

function isLinked({ oldHome, target }: Paths): boolean {
  return lstatSync(oldHome, { throwIfNoEntry: false })?.isSymbolicLink() === true && readlinkSync(oldHome) === target;
}
