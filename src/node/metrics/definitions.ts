/**
 * `src/node/metrics` has a node's figures for Prometheus. This file lists them: a new metric is one more entry, and
 * `npm run reference:doc` describes it. Label values come from the code, the committee or the settings, never from a caller's text.
 */

import type { AgentStats } from '../../agent/agent.ts';
import type { NodeStats } from '../../client/events.ts';
import { fileNameOf } from '../../client/file-names.ts';
import type { NodeStatus } from '../../client/messages.ts';
import { signingStakeOf } from '../../client/signers.ts';
import type { Expiry } from '../../crypto/tls-files.ts';
import { countOf } from '../archive/ranges.ts';
import { WANTS } from '../archive/wanted.ts';
import type { DiskUse } from './disk-use.ts';

export interface ReviewFigures {
  readonly open: number;
  readonly unanswered: number;
  readonly overdue: number;
  readonly missed: Readonly<Record<'deadline' | 'overflow', number>>;
  readonly rulings: Readonly<Record<string, number>>;
}

/** The state of a node at a scrape. */
export interface Figures {
  readonly stats: NodeStats;
  readonly status: NodeStatus;
  readonly models: AgentStats['models'];
  /** The number of scanned records, and of parsed records for each cause. */
  readonly judgedPaths?: Readonly<Record<string, number>>;
  readonly readCounts?: Readonly<Record<string, number>>;
  readonly windowGaps?: readonly { readonly kind: string; readonly cause: string; readonly count: number }[];
  readonly waitingCalls: number;
  readonly oldestUndecidedMs: number;
  readonly reviews: ReviewFigures;
  /** By the index of the member. */
  readonly clockOffsetsMs: ReadonlyMap<number, number>;
  /** `NodeMetrics` adds it, if the disk can be read. */
  readonly disk?: DiskUse | undefined;
  /** `NodeMetrics` adds them. */
  readonly tls?: readonly Expiry[] | undefined;
}

/** The values of the labels in their order, and then the value of the series. */
type Series = readonly [...labels: string[], value: number];
/** Returns one number for a metric without labels, and undefined while it is not known. */
type Read = (figures: Figures) => number | undefined | readonly Series[];

export interface Definition {
  readonly type: 'gauge' | 'counter' | 'histogram';
  readonly help: string;
  readonly labels: readonly string[];
  /** Absent: the node's parts call `count` or `observe` of `NodeMetrics`. */
  readonly read?: Read;
}

export const PREFIX = 'pq_';

/** Names stay the same in later releases. */
export const METRICS = {
  build_info: gauge('The version of the node, as a label. Always 1.', ({ status }) => [[status.version, 1]], [
    'version',
  ]),
  ready: gauge('1 if the node can take proposals, else 0.', ({ status }) => Number(status.problem === null)),
  problem: gauge(
    '1 with the code that /readyz gives. Absent while the node is ready.',
    ({ status }) => (status.problem === null ? [] : [[status.problem, 1]]),
    ['code'],
  ),
  clock_leap_seconds: gauge(
    'A leap of the system clock that the node has not followed; negative if it went back, else 0.',
    ({ status }) => (status.clock?.leapMs ?? 0) / 1000,
  ),
  commit_time_ahead_seconds: gauge(
    "The time by which commit time is ahead of the node's clock; 0 up to 20 seconds.",
    ({ status }) => (status.clock?.commitAheadMs ?? 0) / 1000,
  ),
  clock_unseen_seconds: gauge(
    'The time of a stop, a pause or a followed leap, for the ten minutes until it counts for deletions; else 0.',
    ({ status }) => (status.clock?.unseenMs ?? 0) / 1000,
  ),
  kind_stopped: gauge(
    '1 for a kind of record that too few members can approve, while the node is ready for other kinds.',
    ({ status }) => (status.stoppedKinds ?? []).map((kind) => [kind, 1]),
    ['kind'],
  ),
  uptime_seconds: gauge('Time since the node started.', ({ stats }) => stats.uptimeMs / 1000),

  validators: gauge('Validators in the committee.', ({ stats }) => stats.validators),
  peers_connected: gauge('Other validators that this node is connected with.', ({ status }) => status.peers.length),
  peer_connected: gauge(
    '1 if this node is connected with the validator, else 0.',
    ({ status: { members, peers, validator } }) =>
      members.flatMap(({ name }, i): Series[] => (i === validator ? [] : [[name, Number(peers.includes(i))]])),
    ['validator'],
  ),
  peer_clock_offset_seconds: gauge(
    "The least time by which a connected validator's clock is ahead of this node's, or behind it if negative. Only new blocks update it.",
    ({ status, clockOffsetsMs }) =>
      status.peers.map((i) => [status.members[i]!.name, (clockOffsetsMs.get(i) ?? 0) / 1000]),
    ['validator'],
  ),
  peer_signing: gauge(
    '1 if the validator is connected and signs, else 0.',
    ({ status }) =>
      status.members.flatMap(({ name }, i): Series[] =>
        i === status.validator ? [] : [[name, Number(status.signers.includes(i))]],
      ),
    ['validator'],
  ),
  validator_late: gauge(
    "1 if the validator's blocks come too late to lead a round, else 0. Its records and votes still count.",
    ({ status }) => status.members.map(({ name }, i) => [name, Number(status.late?.includes(i) === true)]),
    ['validator'],
  ),
  stake_connected: gauge('Stake of the validators that are connected and sign, this node included.', ({ status }) =>
    signingStakeOf(status),
  ),
  stake_needed: gauge('Stake that a decision needs: the quorum.', ({ status }) => status.quorum),
  stake_required: gauge(
    'Stake that an approval needs: the quorum, or more with requiredVotesPerMille.',
    ({ status }) => status.requiredVotes,
  ),
  stake_committee: gauge('Stake of all validators.', ({ status }) =>
    status.members.reduce((sum, { stake }) => sum + stake, 0),
  ),

  oldest_block_commit: gauge('The oldest commit in the block log.', ({ status }) => status.history?.blocksFrom),
  oldest_decision_commit: gauge(
    'The oldest commit in the decision archive.',
    ({ status }) => status.history?.decisionsFrom,
  ),
  archive_missing_commits: gauge(
    'Commits whose decisions the archive is still fetching, copying or indexing.',
    ({ status }) => status.history?.missingCommits,
  ),
  archive_damaged_segments: gauge(
    'Segments of the archive that lack rows, records or details.',
    ({ status }) => status.history?.damagedSegments,
  ),
  archive_wanted_commits: gauge(
    'Commits in which the archive lacks decisions, records, details, proofs, keys or its index.',
    ({ status }) =>
      WANTS.map((what) => [what, countOf(status.history?.wanted?.filter((each) => each.what === what) ?? [])]),
    ['what'],
  ),

  consensus_rules: gauge('The consensus rules in force: 2 or 3.', ({ status }) => status.consensus),
  epoch: gauge('The current epoch.', ({ stats }) => stats.epoch),
  round: gauge("The round of this node's newest block.", ({ stats }) => stats.round),
  commit_index: gauge(
    'The newest commit that was executed. An idle network makes none.',
    ({ stats }) => stats.commitIndex,
  ),
  certified_index: gauge(
    'The newest commit that is final. In an idle network it stays below the commit index.',
    ({ stats }) => stats.certifiedIndex,
  ),
  blocks_accepted_total: counter('Blocks that entered the DAG.', ({ stats }) => stats.blocksAccepted),
  blocks_emitted_total: counter('Blocks that this node made.', ({ stats }) => stats.blocksEmitted),
  equivocations_total: counter(
    'Validators caught signing two blocks of one round.',
    ({ stats }) => stats.equivocations,
  ),

  proposals_submitted_total: counter(
    'Proposals that reached this node, with the code OK or that of the refusal.',
    undefined,
    ['client', 'code'],
  ),
  causes_total: counter(
    "Records of this member's clients that a decision or a veto has stopped. `name` is the field, rule or model of the cause.",
    undefined,
    ['kind', 'code', 'name'],
  ),
  rules_fired_total: counter(
    'Records on which a rule or check has fired: at a vote, or as a veto that refused a record of a client.',
    undefined,
    ['rule'],
  ),
  rules_failed_total: counter(
    'Records for which a rule or check could not be computed, at the same places.',
    undefined,
    ['rule'],
  ),
  proposals_waiting: gauge(
    'Proposals that wait for a place in a block. It does not count undecided ones in blocks.',
    ({ stats }) => stats.mempool,
  ),
  oldest_undecided_seconds: gauge(
    'Age of the oldest proposal that this node took and that has no decision; 0 without one.',
    ({ oldestUndecidedMs }) => oldestUndecidedMs / 1000,
  ),
  proposals_decided_total: counter(
    'Proposals decided by the network. It includes those that the node replayed at its start.',
    ({ stats }) => Object.entries(stats.proposalsDecided).map(([decision, count]) => [decision.toLowerCase(), count]),
    ['decision'],
  ),
  finality_seconds: histogram(
    'Time from taking proposals to their certificate. Proposals that were taken together count once, by the last.',
  ),
  signing_seconds: histogram("Time to sign one of this node's blocks."),
  disk_sync_seconds: histogram('Time to make a block durable before it is signed.'),

  reviews_open: gauge('Undecided records that wait for their ruling.', ({ reviews }) => reviews.open),
  reviews_unanswered: gauge('Open cases on which this node has no finding.', ({ reviews }) => reviews.unanswered),
  reviews_overdue: gauge('Open cases past their deadline.', ({ reviews }) => reviews.overdue),
  reviews_missed_total: counter(
    'Undecided records that missed their deadline, or found no room in the queue (overflow).',
    ({ reviews }) => Object.entries(reviews.missed),
    ['cause'],
  ),
  reviews_attempts_total: counter(
    'Decided attempts at rulings. They count in pq_proposals_decided_total too.',
    ({ reviews }) => Object.entries(reviews.rulings).map(([decision, count]) => [decision.toLowerCase(), count]),
    ['decision'],
  ),

  model_seconds: histogram("Time for this node's models and modules to judge a list of proposals, waiting included."),
  model_info: gauge(
    'A model of this node, with the SHA-256 of its file. Always 1.',
    ({ models }) => models.map(({ kind, name, sha256 }) => [kind, fileNameOf(name), sha256, 1]),
    ['kind', 'model', 'sha256'],
  ),
  problems: gauge(
    'Lasting problems of the node; pq status describes them.',
    ({ status: { problems = [] } }) =>
      [...Map.groupBy(problems, ({ code, about, level }) => `${code} ${about} ${level}`).values()].map((same) => {
        const { code, about, level } = same[0]!;
        return [code, about, level, same.length];
      }),
    ['code', 'about', 'level'],
  ),
  model_doubts: gauge(
    'Warnings about models, the policy and the home; pq_problems tells them apart.',
    ({ status }) => status.modelDoubts?.length ?? 0,
  ),
  model_problems: gauge(
    'Errors of models, forests and windows; pq_problems tells them apart.',
    ({ status }) => status.modelProblems.length,
  ),
  home_parts_missing: gauge(
    'Parts of the home that may lack data of the home with the previous keys.',
    ({ status }) => status.missingParts?.length ?? 0,
  ),
  records_judged_total: counter(
    'Judged records by their path. The path is kernel if WebAssembly has read the record and computed its windows, and twin if TypeScript had to. Both give the same vote.',
    ({ judgedPaths = {} }) => Object.entries(judgedPaths),
    ['path'],
  ),
  records_scanned_total: counter(
    'Readings of a record by the quick path, which does not parse it.',
    ({ readCounts }) => readCounts?.scanned ?? 0,
  ),
  records_parsed_total: counter(
    'Readings of a record that left the quick path. The causes are name (new, or like a wanted one), bytes, shape, schema and whole (a module, a model or a rule needs more than single values). With the cause whole, the kernels still judge the record.',
    ({ readCounts = {} }) => Object.entries(readCounts).filter(([cause]) => cause !== 'scanned'),
    ['cause'],
  ),
  window_gaps_total: counter(
    'Judged records that windows could not use in full. The causes are no_by, unusable, no_time, late and schema.',
    ({ windowGaps = [] }) => windowGaps.map(({ kind, cause, count }) => [kind, cause, count]),
    ['kind', 'cause'],
  ),
  llm_calls_total: counter(
    'Calls to a language model, by the member that proposed the record. The member is (none) for repeated votes, reasons, labels, shadow models and probes.',
    undefined,
    ['model', 'member'],
  ),
  llm_tokens_total: counter(
    'Tokens of these calls, as far as the server reports them. The direction is input or output.',
    undefined,
    ['model', 'member', 'direction'],
  ),
  model_restarts_total: counter(
    'Model processes started in place of one that died.',
    ({ stats }) => stats.opinions.restarts,
  ),
  opinions_total: counter(
    "Opinions asked of this node's models. In a late or failed one, at least one record was not judged.",
    ({ stats }) => (['scored', 'late', 'failed'] as const).map((result) => [result, stats.opinions[result]]),
    ['result'],
  ),
  missing_votes_total: counter(
    'Blocks with proposals on which this node cast no vote. The cause decided is normal: the others decided first.',
    ({ stats }) => Object.entries(stats.missingVotes ?? {}),
    ['cause'],
  ),
  member_votes_total: counter(
    'Votes of the members compared with the decisions, for one proposal of each block.',
    ({ status }) =>
      status.memberVotes.flatMap((votes) =>
        (['agreed', 'disagreed', 'abstained'] as const).map(
          (result): Series => [votes.validator, result, votes[result]],
        ),
      ),
    ['validator', 'result'],
  ),
  member_recent_votes_ratio: gauge(
    "The share of the newest records of this member's clients that a member has approved, rejected, abstained on or missed.",
    ({ status: { recentVotes = [] } }) =>
      recentVotes.flatMap(({ kind, validator, approved, rejected, abstained, missed }) =>
        Object.entries({ approved, rejected, abstained, missed }).map(
          ([vote, count]): Series => [kind, validator, vote, count / (approved + rejected + abstained + missed)],
        ),
      ),
    ['kind', 'validator', 'vote'],
  ),
  member_not_approving: gauge(
    "1 if the warning NO_SPARE_MEMBER names the member for this kind of the node's records, else 0.",
    ({ status: { recentVotes = [] } }) =>
      recentVotes.map(({ kind, validator, isNamed }) => [kind, validator, Number(isNamed)]),
    ['kind', 'validator'],
  ),
  member_brier_score: gauge(
    'Brier score of the votes on proposals that were labelled here: 0 is perfect, 0.25 is what a coin gets.',
    ({ status }) =>
      status.memberVotes.flatMap(({ validator, brier }): Series[] => (brier === null ? [] : [[validator, brier]])),
    ['validator'],
  ),
  member_caught_ratio: gauge(
    "The share of the member's votes on bad records that reject them, by this node's labels. Absent without such votes.",
    ({ status }) =>
      status.memberVotes.flatMap(({ validator, bad, caught = 0 }): Series[] =>
        bad ? [[validator, caught / bad]] : [],
      ),
    ['validator'],
  ),
  member_refused_ratio: gauge(
    "The share of the member's votes on good records that reject them. Absent without such votes.",
    ({ status }) =>
      status.memberVotes.flatMap(({ validator, good, refused = 0 }): Series[] =>
        good ? [[validator, refused / good]] : [],
      ),
    ['validator'],
  ),
  member_not_judging: gauge(
    "1 if this node's labels show that the member is no better than approving everything, else 0.",
    ({ status }) => status.memberVotes.map(({ validator, notJudging }) => [validator, Number(notJudging === true)]),
    ['validator'],
  ),

  api_calls_total: counter('Calls of the API that have ended, with the code OK or that of the error.', undefined, [
    'client',
    'method',
    'code',
  ]),
  api_waiting_calls: gauge('Calls of the API that wait for a decision.', ({ waitingCalls }) => waitingCalls),
  tls_expiry_timestamp_seconds: gauge(
    "Time when the first certificate of a TLS file in use expires. The value signer stands for the signer's own files.",
    ({ tls }) => tls?.map(({ use, atMs }): Series => [use, atMs / 1000]) ?? [],
    ['certificate'],
  ),
  network_bytes_total: counter(
    'Bytes exchanged with validators and QZMQ clients.',
    ({ stats }) => [
      ['in', stats.bytesIn],
      ['out', stats.bytesOut],
    ],
    ['direction'],
  ),

  cpu_seconds_total: counter(
    'Processor time of the node and of its models.',
    ({ stats }) => [
      ['node', stats.cpuMs / 1000],
      ['models', stats.aiCpuMs / 1000],
    ],
    ['part'],
  ),
  resident_memory_bytes: gauge('Memory of the node process.', ({ stats }) => stats.rssBytes),
  event_loop_delay_seconds: histogram('Lateness of a timer that runs ten times a second, from the first scrape on.'),
  store_bytes: gauge("Disk space that the home's data folder takes.", ({ disk }) => disk?.storeBytes),
  disk_free_bytes: gauge(
    'Space that the node can still use on the disk of its data folder.',
    ({ disk }) => disk?.freeBytes,
  ),
  disk_size_bytes: gauge('Size of the disk of the data folder.', ({ disk }) => disk?.sizeBytes),
} satisfies Record<string, Definition>;

export type MetricName = keyof typeof METRICS;

function gauge(help: string, read: Read, labels: readonly string[] = []): Definition {
  return { type: 'gauge', help, labels, read };
}

function counter(help: string, read: Read | undefined, labels: readonly string[] = []): Definition {
  return { type: 'counter', help, labels, ...(read && { read }) };
}

/** A histogram of seconds. */
function histogram(help: string): Definition {
  return { type: 'histogram', help, labels: [] };
}
