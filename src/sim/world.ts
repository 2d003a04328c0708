/** The shared parts of one simulated run: the clock, the random generators, the committee and the counters. */

import type { AccountSigner } from '../app/payments-client.ts';
import { toHex, utf8 } from '../common/bytes.ts';
import type { ReadBlock } from '../consensus/options.ts';
import type { Kernels } from '../kernels/kernels.ts';
import { type Committee, committeeOf } from '../protocol/committee/committee.ts';
import { DEFAULT_PARAMETERS, type Genesis, parseGenesis } from '../protocol/committee/genesis.ts';
import type { Keys } from '../protocol/committee/members.ts';
import { PROTOCOL_VERSION } from '../protocol/version.ts';
import { VirtualClock } from './edges/clock.ts';
import { cheapSigner, publicKeyOf, withCheapSignatures } from './edges/signatures.ts';
import { LEARNED } from './pupils.ts';
import { SeededRandom } from './random.ts';
import type { Settings } from './settings.ts';
import { sharedBlocks } from './shared-blocks.ts';

/** When runs begin. Milliseconds since 1970. */
export const START_MS = 1_700_000_000_000;
const ACCOUNTS = 8;
const BALANCE = 1_000_000;
/** Values below this are not worth sharing between disks. */
const SHARED_BYTES_MIN = 256;

/** Everything that a run counts. */
const ZERO_COUNTERS = {
  /** Calls of `propose` and `get`. */
  calls: 0,
  /** Findings of people, proposals of a member that lies in reviews, and rows that the follower got. */
  findings: 0,
  reviewLies: 0,
  followed: 0,
  /** Labels whose publication a node has confirmed, and values of windows other than 0 that were checked. */
  labels: 0,
  windowValues: 0,
  /** Opinions in which the rule `alone`, or the guard, kept a liar's forest from rejecting a good order. */
  doubtedOrders: 0,
  guardedOrders: 0,
  messages: 0,
  bytes: 0,
  /** Keys and values that validators wrote to their logs. */
  logBytes: 0,
  verifications: 0,
  blocks: 0,
  signatures: 0,
  lost: 0,
  duplicated: 0,
  reordered: 0,
  partitions: 0,
  outages: 0,
  crashes: 0,
  powerCuts: 0,
  restarts: 0,
  freezes: 0,
  diskFailures: 0,
  framesLost: 0,
  tornWrites: 0,
  lateOpinions: 0,
  failedOpinions: 0,
  /** Messages of liars to honest validators. */
  whispers: 0,
  junk: 0,
  /** Equivocations and refused messages that honest validators reported. */
  equivocations: 0,
  refused: 0,
  /** Ranges of commits that nodes far behind took over. */
  synced: 0,
  /** Old copies of a disk that their validator noticed. */
  restoresFound: 0,
  /** Starts from a snapshot; removals of old history; answers that something was removed. */
  snapshotStarts: 0,
  prunings: 0,
  pruned: 0,
  /** Snapshots from peers that were installed, and peers that were given up for a wrong answer about one. */
  snapshotInstalls: 0,
  snapshotWrongAnswers: 0,
  /** Times that a validator deleted bodies of records. */
  bodyDeletions: 0,
  /** Files of archives in which a bit was changed. */
  damagedFiles: 0,
  /** Times that an operator confirmed a clock. */
  clockConfirmations: 0,
  /** Newcomers that signed something. */
  newcomers: 0,
  /** Epochs that ended. */
  epochs: 0,
  /** Epochs that began with other consensus rules, and 1 if there is any. */
  switches: 0,
  runsWithSwitch: 0,
  /** Switches without an approved gate that liars were given for their blocks. */
  forcedSwitches: 0,
  /** Amendments that were approved, and bad ones that liars were given for their blocks. */
  amendments: 0,
  forcedAmendments: 0,
  /** Repeated labels that a shared model lacked. */
  labelsTaughtAgain: 0,
  /** Epochs that operators ended offline, and those in which a lost member had the newest certificate. */
  recoveries: 0,
  lostCertificates: 0,
  /** Rounds in which the members have trained their model. */
  learningRounds: 0,
};
export type Counters = typeof ZERO_COUNTERS;
export type CounterName = keyof Counters;

export class SimWorld {
  readonly clock = new VirtualClock(START_MS);
  readonly settings: Settings;
  readonly kernels: Kernels;
  readonly readBlock: ReadBlock;
  readonly genesis: Genesis;
  readonly committee: Committee;
  readonly accounts: readonly AccountSigner[];
  /** Keys of every process: first the validators of genesis, then the newcomers. */
  readonly seats: readonly Keys[];
  readonly counters: Counters = { ...ZERO_COUNTERS };
  /** One random generator for each purpose. Draws from one of them do not change the others. */
  readonly streams: ReturnType<typeof streamsOf>;
  /** Writes a line to the trace of the run. */
  readonly note: (what: string) => void;
  /** Encoded proposals for liars to put into their blocks. */
  readonly smuggled: Uint8Array[] = [];
  /** Encoded proposals that the next block of a liar carries, whatever its move. */
  readonly forced: Uint8Array[] = [];
  readonly #shared = new Map<string, Uint8Array>();

  constructor(kernels: Kernels, seed: number, settings: Settings, note: (line: string) => void = () => undefined) {
    this.settings = settings;
    this.kernels = withCheapSignatures(kernels, () => {
      this.counters.verifications += 1;
    });
    this.readBlock = sharedBlocks(this.kernels);
    this.streams = streamsOf(new SeededRandom(seed));
    this.note = (what) => note(`${this.elapsedMs.toFixed(1).padStart(9)} ms  ${what}`);
    this.accounts = Array.from({ length: ACCOUNTS }, (_, i) =>
      cheapSigner(kernels, publicKeyOf(kernels, `account ${i}`)),
    );
    this.seats = Array.from({ length: settings.validators + settings.newcomers }, (_, i) => seatKeys(kernels, i));
    this.genesis = this.#makeGenesis(seed);
    this.committee = committeeOf(kernels, this.genesis);
  }

  /** Milliseconds since the start of the run. */
  get elapsedMs(): number {
    return this.clock.nowMs - START_MS;
  }
  /** True while faults happen. */
  get isHostile(): boolean {
    return this.elapsedMs < this.settings.hostileMs;
  }

  /** Returns one shared copy of a value that many disks hold. A hundred validators store the same blocks. */
  shared(name: string, value: Uint8Array): Uint8Array {
    if (value.length < SHARED_BYTES_MIN) return value;
    const known = this.#shared.get(name);
    if (known && Buffer.compare(known, value) === 0) return known;
    this.#shared.set(name, value);
    return value;
  }

  #makeGenesis(seed: number): Genesis {
    const { settings } = this;
    return parseGenesis({
      version: PROTOCOL_VERSION,
      chainName: `simulated ${seed}`,
      timeMs: START_MS,
      validators: Array.from({ length: settings.validators }, (_, i) => ({
        name: `v${i}`,
        stake: settings.stakes?.[i] ?? 1,
        publicKey: toHex(this.seats[i]!.publicKey),
        ed25519Key: toHex(this.seats[i]!.ed25519Key),
        gateKey: toHex(this.seats[i]!.gateKey),
      })),
      parameters: {
        ...DEFAULT_PARAMETERS,
        leadersPerRound: settings.leadersPerRound,
        requiredVotesPerMille: settings.requiredVotesPerMille,
      },
      application: {
        name: 'modules',
        state: {
          payments: this.accounts.map(({ publicKey }) => ({ publicKey: toHex(publicKey), balance: BALANCE })),
          records: {
            ...(settings.keepBodiesMs !== null && { keepBodiesMs: settings.keepBodiesMs }),
            ...(settings.maxRecordBytes && { maxRecordBytes: settings.maxRecordBytes }),
          },
          ...(settings.learns && { learning: { models: [LEARNED] } }),
        },
        ...(settings.pooled && { decide: { transaction: 'pooled', loan: 'pooled' } }),
      },
    });
  }
}

function seatKeys(kernels: Kernels, index: number): Keys {
  return {
    publicKey: publicKeyOf(kernels, `validator ${index}`),
    ed25519Key: kernels.sha3_256(utf8(`ed25519 ${index}`)),
    gateKey: kernels.sha3_256(utf8(`gate ${index}`)),
  };
}

function streamsOf(chance: SeededRandom) {
  return {
    network: chance.fork('network'),
    channel: chance.fork('channel'),
    disk: chance.fork('disk'),
    faults: chance.fork('faults'),
    clients: chance.fork('clients'),
    callers: chance.fork('callers'),
    models: chance.fork('models'),
    byzantine: chance.fork('byzantine'),
    learning: chance.fork('learning'),
    switches: chance.fork('switches'),
    amendments: chance.fork('amendments'),
    reports: chance.fork('reports'),
  } as const;
}
