/** A folder whose config.yaml holds a whole policy. It may be a home. Options and variables do not change its settings. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../common/errors.ts';
import { layoutIn } from '../devnet/testnet-layout.ts';
import { homePaths } from '../disk/home-layout.ts';
import { knownTerms } from '../home/known-terms.ts';
import { readPolicyFolder } from '../validator/given-settings.ts';
import { type OpenPolicy, withPolicy } from '../validator/policy/equip.ts';
import { unreadCopies } from '../validator/policy/unread-copies.ts';
import type { Settings } from '../validator/settings.ts';
import { printRemarks } from './model/output.ts';
import { readGenesis } from './network.ts';

export const POLICY_OPTION = [
  '--policy <folder>',
  'take the policy from the config.yaml of this folder or home; the other options add to it (docs/rules.md)',
] as const;

/** The file that the user has named, or else the genesis document of a home. */
export function genesisFileFor(folder: string | undefined, named: string | undefined): string | undefined {
  return named ?? (folder !== undefined && existsSync(homePaths(folder).genesis) ? homePaths(folder).genesis : named);
}

/** As {@link withPolicy}, with the slow models of reviews. */
export async function withPolicyFolder<Result>(
  folder: string,
  genesisFile: string | undefined,
  work: (policy: OpenPolicy) => Promise<Result>,
  { willVote = true } = {},
): Promise<Result> {
  const settings = checkedSettingsOf(folder);
  const genesis = genesisFile === undefined ? undefined : await readGenesis(genesisFile);
  return withPolicy(
    { settings, genesis, terms: genesis && knownTerms(genesis, folder), opensReviews: true, willVote },
    work,
  );
}

/** Prints a remark on each of {@link unreadCopies}. Throws `HOME_MISSING` and `CONFIG_…`. */
export function checkedSettingsOf(folder: string): Settings {
  refuseTestNode(folder);
  const settings = readPolicyFolder(folder);
  printRemarks(unreadCopies(folder, settings).map(({ note }) => note));
  return settings;
}

/** Throws `HOME_MISSING` for a node of a test network, whose policy lies elsewhere. */
export function refuseTestNode(home: string): void {
  const layout = join(home, '..', 'testnet.json');
  if (existsSync(homePaths(home).config) || !existsSync(layout)) return;
  const { policy } = layoutIn(layout).flags;
  const advice = policy ? `give its policy's folder, ${policy}` : 'write its options into one, and give that folder';
  throw new UsageError('HOME_MISSING', `${home} belongs to a test network, and has no config.yaml: ${advice}.`, {
    home,
  });
}

export const RULES_OPTION = [
  '--rules <file|yaml>',
  'YAML file with the settings rules, lists, schemas, masks, thresholds and combine, or the rules themselves (docs/rules.md)',
] as const;
