import type { LocalParameters } from '../consensus/options.ts';
import type { NodeParts } from '../member/host.ts';
import type { HistoryOptions } from '../node/history/history.ts';
import { MAX_LEADERS_PER_ROUND } from '../protocol/constants.ts';
import type { DamageSettings } from './damage.ts';
import type { Move } from './liars/moves.ts';
import type { History } from './limits/history.ts';
import type { Stage } from './stage.ts';

/** A range that values are drawn from. */
export type Range = readonly [low: number, high: number];

/** The settings of a simulated run. All times are virtual milliseconds. */
export interface Settings {
  readonly validators: number;
  /** Stake of each validator; all 1 if absent. */
  readonly stakes?: readonly number[];
  /** 0 selects rules 3. */
  readonly leadersPerRound: number;
  /** Operators switch to the other consensus rules at a random time. Rules 2 then have this number of leaders. */
  readonly switching?: { readonly leadersPerRound: number };
  /** No such switch begins after this time. Default: the end of the hostile part. */
  readonly switchesUntilMs?: number;
  readonly requiredVotesPerMille: number;
  /** How long the network is hostile and proposals come in. After it the network is timely. */
  readonly hostileMs: number;
  /** Time after the hostile part in which everything must become decided and certified. */
  readonly settleMs: number;
  readonly clients: ClientSettings;
  readonly network: NetworkSettings;
  readonly faults: FaultSettings;
  readonly models: ModelSettings;
  readonly disk: {
    /** How long a sync takes. */
    readonly syncMs: Range;
  };
  /** How long a signature takes. */
  readonly signMs: Range;
  /** Largest error of a validator's clock, in either direction. */
  readonly skewMs: number;
  readonly local: Partial<LocalParameters>;
  /** Processes whose keys are in no committee of genesis. They are started by the script, or when the network is timely. */
  readonly newcomers: number;
  /** The history that each validator keeps. The first `archives` validators keep all of it. */
  readonly history: Omit<HistoryOptions, 'retainBytes' | 'keepDecisions'> & { readonly keepDecisions?: number };
  readonly archives: number;
  /** Commit time after which the bodies of records are deleted; null: never. */
  readonly keepBodiesMs: number | null;
  /** The limit in genesis, if it is not the usual one. */
  readonly maxRecordBytes?: number;
  /** The number of approved keys that the state holds, if it is not the usual one. */
  readonly recordKeys?: number;
  /** Every ended segment must have a seal at the end. That needs a quorum that signs. */
  readonly sealsAll?: true;
  /** One validator's archive is damaged. */
  readonly damage?: DamageSettings;
  /** The members can train a model together. The script says when they do. */
  readonly learns: boolean;
  /** Undecided loans are reviewed. It needs four validators. */
  readonly review?: ReviewSettings;
  /** Validators keep windows, and clients send so many cards. It needs `review`. */
  readonly windows?: { readonly cards: number; readonly isDamaged?: boolean };
  /** Members exchange forests, and judge orders by them. It needs four validators. */
  readonly forests?: ForestScene;
  /** Clocks go wrong, while validators keep windows, reasons and a case. */
  readonly clocks?: ClockScene;
  /** Cards pay against a limit, which real agents keep. */
  readonly limits?: History;
  /** Payments and records are decided by pooled score. */
  readonly pooled: boolean;
  /** Number of Byzantine validators, which act together. They are the last ones of the committee, and have at most f of the stake. */
  readonly liars: number;
  /** The only move of the liars. Default: they search for the most harmful one. */
  readonly move?: Move;
  /** The liars make no blocks and no noise between these times, so that a run can span days. */
  readonly liarsRestMs?: Range;
  /** Liars may make finality at most this many times slower than in the same run without them. Null: no limit. */
  readonly slowdownAtMost: number | null;
  /** Replaces parts of a validator at each of its starts, such as its models. */
  readonly partsOf?: (validator: number, parts: NodeParts) => Partial<NodeParts>;
  /** Additional events, such as exact faults at exact times. */
  readonly script?: (stage: Stage) => void;
  /** Set only if validators may be slow, but not faulty. Then no proposal may expire, and each must be final this soon after its submission. */
  readonly promptMs: number | null;
}

export interface ClientSettings {
  /** Proposals submitted at random times of the hostile part. */
  readonly proposals: number;
  /** Keys under which callers propose records, and ask for them, at random times of the hostile part. */
  readonly keys: number;
  /** Share of proposals for which another one with the same nonce is submitted at another validator. */
  readonly doubleSpends: number;
  /** Share of proposals that are also submitted at a second validator, with the same bytes. */
  readonly repeats: number;
  /** Share of proposals that should be rejected. */
  readonly bad: number;
  /** Time from the submission of a proposal to its expiry. */
  readonly expiryMs: Range;
}

export interface ReviewSettings {
  /** Records that clients send. Copies and rivals come on top. */
  readonly records: number;
  readonly withinMs: number;
  readonly limit: number;
  /** Members have lists and checks, which change and fail. */
  readonly isScreened?: boolean;
  readonly needsSender?: boolean;
  /** The last member lies in reviews and to the follower. `fills`: it also fills its share of the queue. `notices`: it only sends false notices. */
  readonly liar: 'none' | 'votes' | 'fills' | 'notices';
  /** A member gets the keys of the last process. */
  readonly newKeys?: { readonly member: number; readonly atMs: number; readonly isHomeLost: boolean };
}

export interface ForestScene {
  /** The forest of the last member singles out one customer, or rejects every order of a later day. Only the second may reject alone. */
  readonly lie: 'target' | 'sleeper';
  readonly orders: number;
  /** It leaves once a newcomer has joined. */
  readonly isLiarLeaving: boolean;
}

export interface ClockScene {
  /**
   * `leap`: clocks leap under running validators, and are soon corrected. `long leap`: they are corrected after the leap has entered blocks.
   * `start`: validators start with wrong clocks. `pause`: machines and their monotonic clocks stand still. `off`: they have no power.
   */
  readonly event: 'leap' | 'long leap' | 'start' | 'pause' | 'off';
  readonly machines: number;
  /** The error of the clocks, or the duration of the stop. */
  readonly byMs: number;
  /** The states of their clocks in which these machines restart. */
  readonly restarts: readonly ('wrong' | 'corrected' | 'confirmed')[];
}

export interface NetworkSettings {
  /** Delay of a message, one way, in the hostile part. */
  readonly delayMs: Range;
  /** Delay of a message, one way, when the network is timely. */
  readonly calmDelayMs: Range;
  /** Probabilities that a message of the hostile part is lost, delivered twice, or overtakes others of its link. */
  readonly loss: number;
  readonly duplication: number;
  readonly reordering: number;
}

/** How many faults of each kind the hostile part has, at random times. */
export interface FaultSettings {
  /** A process dies and starts again. */
  readonly crashes: number;
  /** A process is told to stop and starts again. */
  readonly restarts: number;
  /** A process freezes for a while, and then gets all its messages at once. */
  readonly freezes: number;
  /** A disk fails: its process ends itself. */
  readonly diskFailures: number;
  /** The network is cut in two. */
  readonly partitions: number;
  /** Duration of each fault. */
  readonly lastMs: Range;
}

export interface ModelSettings {
  /** How long an opinion takes. */
  readonly ms: Range;
  /** Replaces `ms`: the time for one record at a validator. Each kind has its own model, which judges one record at a time. */
  readonly recordMs?: (validator: number, kind: string) => number;
  /** The share of `recordMs` that is processor time. In the rest, the model waits for a core. Default: 1. */
  readonly cpuShare?: number;
  /** Probability that a model judges wrongly. */
  readonly errs: number;
  /** Probability that a model abstains. */
  readonly unsure: number;
  /** Probability that a model takes longer than it may. */
  readonly late: number;
  /** Probability that a model fails. */
  readonly fails: number;
}

/** Nothing goes wrong. */
export const CALM: Settings = {
  validators: 4,
  leadersPerRound: 1,
  requiredVotesPerMille: 0,
  hostileMs: 1_000,
  settleMs: 20_000,
  clients: { proposals: 20, keys: 0, doubleSpends: 0.1, repeats: 0.1, bad: 0.2, expiryMs: [15_000, 25_000] },
  network: { delayMs: [2, 10], calmDelayMs: [1, 5], loss: 0, duplication: 0, reordering: 0 },
  faults: { crashes: 0, restarts: 0, freezes: 0, diskFailures: 0, partitions: 0, lastMs: [50, 1_000] },
  models: { ms: [1, 4], errs: 0.03, unsure: 0.02, late: 0, fails: 0 },
  disk: { syncMs: [0.1, 0.4] },
  signMs: [0.3, 1],
  skewMs: 0,
  local: {},
  newcomers: 0,
  // There are few commits from one snapshot to the next, so that most restarts begin with a snapshot.
  history: { retain: 'all', snapshotEvery: 20 },
  archives: 0,
  keepBodiesMs: null,
  learns: false,
  pooled: false,
  liars: 0,
  slowdownAtMost: null,
  promptMs: null,
};

/** The same settings with another number of validators. All stakes are 1 then, and there are no reviews or forests. If there are liars, there are as many as the committee tolerates. */
export function withValidators(settings: Settings, validators: number): Settings {
  if (validators === settings.validators) return settings;
  const { stakes: _, review: __, forests: ___, ...rest } = settings;
  const liars = settings.liars > 0 ? Math.floor((validators - 1) / 3) : 0;
  const leadersPerRound = Math.min(settings.leadersPerRound, validators, MAX_LEADERS_PER_ROUND);
  return { ...rest, validators, leadersPerRound, liars };
}
