/** The members of a rehearsal, with the policy of its flags or of a folder. */
import { basename } from 'node:path';
import type { Agent } from '../../agent/agent.ts';
import type { VoteSettings } from '../../agent/config.ts';
import { runTests } from '../../agent/policy-tests/run.ts';
import {
  forTable,
  kindFor,
  OF_LIMITS,
  plainTwin,
  type RehearsedPolicy,
  rehearsedPolicy,
} from '../../backtest/rehearsal/policy.ts';
import type { Member } from '../../backtest/rehearsal/rehearsal.ts';
import { UsageError } from '../../common/errors.ts';
import { knownTerms } from '../../home/known-terms.ts';
import type { Genesis } from '../../protocol/committee/genesis.ts';
import type { LabelFlags } from '../../tables/labels.ts';
import { type OpenPolicy, withPolicy } from '../../validator/policy/equip.ts';
import { policySettings, withMaskSchema } from '../../validator/policy/flags.ts';
import { unchosenIn } from '../../validator/policy/ignored-settings.ts';
import { faultsText } from '../../validator/policy/tests.ts';
import { picked, type SettingName, type Settings } from '../../validator/settings.ts';
import { loadingFor } from '../model/classes.ts';
import { printRemarks } from '../model/output.ts';
import { filesIn } from '../options.ts';
import { refuseTestNode } from '../policy-folder.ts';

export interface LineupFlags extends LabelFlags {
  readonly policy?: string;
  readonly member: readonly string[];
  readonly plugin: readonly string[];
  readonly rules?: string;
  readonly windows?: string;
  readonly schema?: string;
  readonly kind?: string;
  readonly genesis?: string | undefined;
  readonly allowOperator: readonly string[];
}

export interface Lineup {
  readonly members: readonly Member[];
  readonly policy: RehearsedPolicy;
  /** The file of the policy's windows. */
  readonly windows: string | undefined;
  /** The thresholds of `--rules`. They count only if the rehearsal chooses none. */
  readonly voting: VoteSettings;
  /** The agents that own the plugins' checks. They must be told which kinds are pooled. */
  readonly owners: readonly Agent[];
}

const NO_JUDGE =
  'Nothing judges the records: give --member, --rules with a rule, or a plugin that adds a check, a module or a model.';

/** The other settings that `--rules` does not take change no figure. */
const NEEDED: readonly SettingName[] = ['models', 'plugins', 'windows'];

/** Members with equal settings share an agent, so that each model judges the table once. All are closed when `work` has ended. */
export async function withLineup(
  flags: LineupFlags,
  genesis: Genesis,
  work: (lineup: Lineup) => Promise<void>,
): Promise<void> {
  const { policy: folder } = flags;
  if (folder !== undefined) refuseTestNode(folder);
  const texts = genesis.validators.map((_, i) => flags.member[i] ?? '');
  const distinct = [...new Set(texts)];
  const all = await Promise.all(distinct.map((text) => settingsOf(flags, filesIn(text))));
  const isPart = folder === undefined;
  const network = flags.genesis === undefined ? undefined : genesis;
  const common = {
    genesis: network,
    terms: network && knownTerms(network, folder),
    isPart,
    opensReviews: !isPart,
    choosesThresholds: true,
  };
  const sources = all.map((settings) => {
    const { thresholds, ...others } = settings;
    return { ...common, settings: isPart ? others : settings };
  });
  await withPolicies(sources, async (opened) => {
    const { agents, policy, windows } = await (isPart ? ofFlags(opened, flags) : ofFolder(opened, flags));
    // The first member sees other values of windows with "from": "own" than the rest.
    const isApart = policy.readers.policy.windows.some((set) => set.windows.some(({ isOwn }) => isOwn));
    const others = isApart ? agents.with(0, agents[0]!.twin()) : agents;
    const unnamed = isPart
      ? flags.plugin.length > 0
        ? 'plugins'
        : 'rules'
      : `policy ${opened[0]!.id?.slice(0, 8) ?? ''}`;
    const members = texts.map((text, i): Member => {
      const parts = filesIn(text).map((file) => basename(file));
      return {
        name: `${network?.validators[i]?.name ?? `member ${i + 1}`}: ${parts.join() || unnamed.trimEnd()}`,
        agent: (i === 0 ? agents : others)[distinct.indexOf(text)]!,
      };
    });
    const voting = isPart ? picked(all[0]!, 'thresholds') : {};
    await work({ members, policy, windows, voting, owners: opened.map(({ agent }) => agent) });
  });
}

async function settingsOf(flags: LineupFlags, models: readonly string[]): Promise<Settings> {
  const { policy, rules, windows, plugin: plugins, allowOperator } = flags;
  const { reject } = await loadingFor(models, flags);
  const settings = policySettings({ policy, rules, windows, plugins, allowOperator, reject, models }, 0, NEEDED);
  return withMaskSchema(settings, flags);
}

function withPolicies(
  [source, ...others]: readonly Parameters<typeof withPolicy>[0][],
  work: (opened: readonly OpenPolicy[]) => Promise<void>,
): Promise<void> {
  if (source === undefined) return work([]);
  return withPolicy(source, (open) => withPolicies(others, (opened) => work([open, ...opened])));
}

type Judges = Pick<Lineup, 'policy' | 'windows'> & { readonly agents: readonly Agent[] };

/** The flags describe one table. So its kind follows from the models, and `--schema` goes before the settings. */
async function ofFlags(opened: readonly OpenPolicy[], flags: LineupFlags): Promise<Judges> {
  if (opened.some(({ agent }) => agent.isIdle)) throw new UsageError('MODEL_SILENT', NO_JUDGE);
  const { windows, schemas, rulebook: whole } = opened[0]!.agent.parts;
  const rulebook = whole.forPlainRecords();
  const agents = opened.map(({ agent }) => plainTwin(agent, rulebook));
  const policy = await rehearsedPolicy(agents, { windows, schemas, rulebook }, flags);
  printRemarks([...opened[0]!.warnings.map(({ message }) => message), ...policy.notes]);
  return { agents, policy, windows: flags.windows ?? (windows.length > 0 ? OF_LIMITS : undefined) };
}

async function ofFolder(opened: readonly OpenPolicy[], flags: LineupFlags): Promise<Judges> {
  const [first, ...others] = opened as [OpenPolicy, ...OpenPolicy[]];
  const faults: string[] = [];
  // A retrained model would fail all tests until it has its thresholds.
  for (const { agent, settings } of opened.filter(({ agent }) => unchosenIn(agent.models()).length === 0))
    faults.push(faultsText(await runTests(agent.twin(), settings.tests ?? {})));
  const { agents, policy, windows, needsSchema } = await forTable(
    first,
    kindFor(opened, flags.kind),
    flags.schema,
    others,
  );
  const unasked = [
    ...(Object.hasOwn(first.settings.forests ?? {}, policy.kind ?? '') ? ['forests'] : []),
    ...(first.reviewers.has(policy.kind ?? '') ? ['slow models of reviews'] : []),
  ];
  printRemarks([
    ...new Set([...opened.flatMap(({ warnings }) => warnings.map(({ message }) => message)), ...policy.notes]),
    ...unasked.map((part) => `A rehearsal does not ask the ${part}, so a network may decide otherwise.`),
    ...(needsSchema ? ['With masks, each kind needs a schema, so a validator would refuse these records.'] : []),
    ...new Set(faults.filter((text) => text !== '').map((text) => `warn TESTS_FAILED: ${text}`)),
  ]);
  return { agents, policy, windows };
}
