import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import type { MemberVotes } from '../../../client/learning.ts';
import type {
  ForestStatus,
  KeptHistory,
  NodeStatus,
  NotSigningReason,
  RecentVotes,
  ShadowStatus,
} from '../../../client/messages.ts';
import { CODES } from '../../../common/codes.ts';
import { isPqError } from '../../../common/errors.ts';
import { age, bytes, harmless, percent, plural, shellWord } from '../../../common/format.ts';
import { homePaths } from '../../../disk/home-layout.ts';
import { policyNoteOf } from '../../../home/policy-note.ts';
import { refusalText, wantedText } from '../../../node/archive/wanted.ts';
import { lineOf, problemsIn } from '../../../node/problem.ts';
import { MAX_LEADERS_PER_ROUND } from '../../../protocol/constants.ts';
import { EXIT } from '../../exit.ts';
import { requireHome } from '../../operator/require-home.ts';
import { awaitsUpgrade, refuseWhileStarting, runningAddress } from '../../operator/running.ts';
import { statusInFile } from '../../operator/status-file.ts';
import { termsText } from '../../operator/terms-text.ts';
import { integer } from '../../options.ts';
import { withClient } from '../../reach.ts';
import { proposedChangeLines } from '../../ui/proposed-changes.ts';
import { Terminal } from '../../ui/terminal.ts';

const WATCH_MS = 2000;
const WAIT_POLL_MS = 250;
const WAIT_SECONDS = 300;
const MAX_WAIT_SECONDS = 86_400;

interface StatusOptions {
  readonly home: string;
  readonly wait?: number | true;
  readonly watch?: boolean;
  readonly json?: boolean;
}

export function addStatusCommand(program: Command): void {
  program
    .command('status')
    .description('show the state of the running validator of a home; exit code 1 if nothing can be decided')
    .requiredOption('--home <folder>', 'home of the validator')
    .option(
      '--wait [seconds]',
      `first wait until the validator is ready, also if it has not started yet; default: ${WAIT_SECONDS}`,
      integer('wait', 0, MAX_WAIT_SECONDS),
    )
    .option('--watch', 'ask again every two seconds')
    .option('--json', 'print JSON')
    .action(async (options: StatusOptions) => {
      const terminal = new Terminal(process.stdout, process.env);
      const { home, wait } = options;
      let awaited = wait === undefined ? undefined : await untilReady(home, wait === true ? WAIT_SECONDS : wait);
      do {
        const status = awaited ?? (await ask(home));
        awaited = undefined;
        process.exitCode = status.problem === null ? EXIT.OK : EXIT.NEGATIVE;
        const policy = policyOf(options.home);
        if (options.json === true) terminal.line(JSON.stringify({ ...status, policy }));
        else for (const line of describe(status, policy)) terminal.advice(line);
      } while (options.watch === true && (await delay(WATCH_MS, true)));
    });
}

/** Undefined if the time is up. The next question then tells what is wrong. Throws `HOME_MISSING`. */
async function untilReady(home: string, seconds: number): Promise<NodeStatus | undefined> {
  requireHome(home);
  for (const endMs = performance.now() + 1000 * seconds; performance.now() < endMs; await delay(WAIT_POLL_MS)) {
    const status = await ask(home).catch((error: unknown) => {
      if (!isPqError(error)) throw error;
    });
    if (status?.problem === null) return status;
  }
  return undefined;
}

function policyOf(home: string): { readonly id: string; readonly folder: string | undefined } | undefined {
  const note = policyNoteOf(home);
  return note && { id: note.id, folder: note.folder };
}

/** Throws `NODE_NOT_RUNNING`, and the codes of {@link reach}. */
async function ask(home: string): Promise<NodeStatus> {
  try {
    return statusInFile(home) ?? (await askNode(home));
  } catch (error) {
    // The validator needs a moment to notice that its signer is down.
    const status = statusInFile(home);
    if (status !== undefined) return status;
    // After a crash, the old address is still there.
    refuseWhileStarting(home);
    throw error;
  }
}

/** Says why the running validator of a home cannot decide, and which members do not sign. Null if all is well. Throws as `ask`. */
export async function troubleOf(home: string): Promise<string | null> {
  const status = await ask(home);
  const restart = restartLineOf(status);
  if (restart !== undefined) return restart;
  const lines = [
    ...(status.problem === null ? [] : [CODES[status.problem].meaning, CODES[status.problem].remedy]),
    ...notSigningLines(status),
  ];
  if (status.clock && (status.clock.leapMs !== 0 || status.clock.hasOutlastedWindow || status.problem !== null))
    lines.push(...status.clock.notes);
  // The doctor reads the models and the home itself.
  // Files that were edited for an upgrade are meant for the restart, and the earlier release may be unable to reload them.
  const skipped = awaitsUpgrade(home) ? ['home', 'policy'] : ['home'];
  const unseen = problemsIn(status).filter(({ code, about }) => code !== 'MODEL_DOUBT' && !skipped.includes(about));
  lines.push(...unseen.map(lineOf));
  return lines.length === 0 ? null : harmless(lines.join('; '));
}

/** Advice to switch to consensus rules 3, if all members of a home's running validator can take them. Throws as `ask`. */
export async function switchAdviceOf(home: string): Promise<string | null> {
  const { consensus, withoutRules3, validator, validators } = await ask(home);
  const canSwitch = validator !== null && withoutRules3?.length === 0 && validators <= MAX_LEADERS_PER_ROUND;
  if (consensus !== 2 || !canSwitch) return null;
  return `all members can take consensus rules 3, which answer sooner. To switch, begin with: pq committee propose --home ${shellWord(home)} --consensus 3 --dry-run`;
}

function notSigningLines({ notSigning = [], members }: NodeStatus): string[] {
  return notSigning.map(
    ({ validator, reason }) => `${members[validator]!.name} does not sign: ${REASONS[reason] ?? reason}`,
  );
}

async function askNode(home: string): Promise<NodeStatus> {
  const node = { home, endpoint: runningAddress(home), genesis: homePaths(home).genesis };
  return withClient(node, (client) => client.status());
}

const REASONS: Readonly<Record<NotSigningReason, string>> = {
  NO_RECORD: 'it lacks the record of what it signed last, and needs new keys',
  BEHIND: 'it has not caught up',
  STARTING: 'it has not finished the check after its start',
  SIGNER: 'its signer does not answer',
  DISK: 'its disk hangs or fails',
  OTHER: 'its log says why',
  SILENT: 'it does not answer',
  NO_BLOCKS: 'it makes no blocks while others do',
};

function historyText({ blocksFrom, decisionsFrom, missingCommits, damagedSegments, wanted = [] }: KeptHistory): string {
  const missing = missingCommits === 0 ? '' : `; the archive is still filling ${missingCommits} commits`;
  const damaged = damagedSegments === 0 ? '' : `; damaged segments: ${damagedSegments}`;
  const lacking = wanted.length === 0 ? '' : `; wanted: ${wantedText(wanted)}.${refusalText(wanted)}`;
  return `blocks from commit ${blocksFrom}, decisions from commit ${decisionsFrom}${missing}${damaged}${lacking}`;
}

/** The old keys are no member's any more, so the other lines would describe a stranger. */
function restartLineOf({ problems }: NodeStatus): string | undefined {
  const restart = problems?.find(({ code }) => code === 'RESTART_NEEDED' || code.startsWith('NEXT_KEYS_'));
  return restart && lineOf(restart);
}

function describe(status: NodeStatus, policy: ReturnType<typeof policyOf>): string[] {
  const { validator, members, peers, problem, commitIndex, certifiedIndex, snapshot } = status;
  const restart = restartLineOf(status);
  if (restart !== undefined) return [restart];
  const own = validator === null ? 'a validator that is not a member' : members[validator]!.name;
  const up = new Set([...peers, ...(validator === null ? [] : [validator])]);
  const { notSigning = [] } = status;
  const signing = notSigning.length === 0 ? '' : `, ${status.signers.length} signing`;
  const away = members.filter((_, index) => !up.has(index)).map(({ name }) => name);
  return [
    `${own}: ${problem === null ? 'ready' : CODES[problem].meaning}`,
    `commit ${commitIndex}, certified up to ${certifiedIndex}, consensus rules ${status.consensus ?? 2}`,
    ...(policy?.folder ? [`policy ${policy.id}, from the folder ${policy.folder}`] : []),
    ...(status.history ? [historyText(status.history)] : []),
    ...(status.terms ? [termsText(status.terms)] : []),
    ...(snapshot
      ? [`snapshot of commit ${snapshot.commit}: ${bytes(snapshot.bytes)} of ${bytes(snapshot.totalBytes)} fetched`]
      : []),
    `${up.size} of ${members.length} validators connected${signing}${away.length === 0 ? '' : `, missing: ${away.join(', ')}`}`,
    ...notSigningLines(status),
    ...(status.late ?? []).map(
      (late) => `${members[late]!.name} is late: nobody waits for it, and its records and votes still count`,
    ),
    ...(status.clock?.notes ?? []),
    ...(problem === null ? [] : [`${problem}: ${CODES[problem].remedy}`]),
    ...problemsIn(status).map(lineOf),
    ...proposedChangeLines(status),
    ...recentVoteLines(status.recentVotes),
    ...labelLines(status.memberVotes),
    ...(status.forests ?? []).map(forestText),
    ...(status.shadows ?? []).map(shadowText),
  ].map(harmless);
}

function recentVoteLines(all: readonly RecentVotes[] = []): string[] {
  return [...Map.groupBy(all, ({ kind }) => kind)].flatMap(([kind, members]) => {
    const [{ approved, rejected, abstained, missed }] = members as [RecentVotes];
    const records = approved + rejected + abstained + missed;
    const share = (count: number): string => `${Number(((100 * count) / records).toFixed(1))} %`;
    return [
      `votes on your clients' last ${plural(records, 'record')} of kind ${kind}:`,
      ...members.map(
        (each) =>
          `  ${each.validator} approves ${share(each.approved)}, rejects ${share(each.rejected)}, leaves open ${share(each.abstained)}, misses ${share(each.missed)}`,
      ),
    ];
  });
}

/** Empty until this node has a label. */
function labelLines(members: readonly MemberVotes[]): string[] {
  if (!members.some(({ bad, good }) => bad || good)) return [];
  const share = (verb: string, what: string, part = 0, all = 0): string =>
    all === 0
      ? `no votes on ${what} records`
      : `${verb} ${part} of ${all} ${what} records (${Math.round((100 * part) / all)} %)`;
  return members.map(({ validator, bad, caught, good, refused, notJudging, notJudgingKinds = [] }) => {
    const kinds = notJudgingKinds.filter((kind) => kind !== '').join(', ');
    const where = kinds === '' ? '' : ` on recent records of kind ${kinds}, also by its late votes`;
    const warning = notJudging ? `; it is no better than approving everything${where}` : '';
    return `${validator}: ${share('caught', 'bad', caught, bad)}, ${share('refused', 'good', refused, good)}${warning}`;
  });
}

function forestText(forest: ForestStatus): string {
  const { kind, member, isOwn, ageMs, judged, stoppedAlone, recent, rejectedAlone, isGuarded } = forest;
  const name = `forest of ${member || 'this validator'} for ${kind}`;
  if (ageMs === undefined) return `${name}: none in use`;
  const rejects =
    isOwn || recent === 0 ? '' : `, alone rejects ${percent(rejectedAlone / recent)} of the last ${recent}`;
  return `${name}: ${age(ageMs)} old, alone stopped ${stoppedAlone} of ${judged} records${rejects}${isGuarded ? '; that is too many, so this validator abstains on them' : ''}`;
}

function shadowText({ name, compared, disagreed, skipped, brier, votingBrier }: ShadowStatus): string {
  const voting = votingBrier === null ? '' : `, against ${votingBrier.toFixed(4)} of the voting model`;
  const score = brier === null ? 'no labels yet' : `Brier score ${brier.toFixed(4)}${voting}`;
  return `shadow model ${name}: disagrees on ${disagreed} of ${compared} records, skipped ${skipped}; ${score}`;
}
