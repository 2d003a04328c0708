/** The shared parts of one simulated run: the clock, the random generators, the committee and the counters. */

import type { AccountSigner } from '../app/payments-client.ts';
import { toHex, utf8 } from '../bytes.ts';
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
export interface Counters {
  /** Calls of `propose` and `get`. */
  calls: number;
  /** Findings of people, proposals of a member that lies in reviews, and rows that the follower got. */
  findings: number;
  reviewLies: number;
  followed: number;
  /** Labels whose publication a node has confirmed, and values of windows other than 0 that were checked. */
  labels: number;
  windowValues: number;
  /** Opinions in which the rule `alone`, or the guard, kept a liar's forest from rejecting a good order. */
  doubtedOrders: number;
  guardedOrders: number;
  messages: number;
  bytes: number;
  /** Keys and values that validators wrote to their logs. */
  logBytes: number;
  verifications: number;
  blocks: number;
  signatures: number;
  lost: number;
  duplicated: number;
  reordered: number;
  partitions: number;
  outages: number;
  crashes: number;
  powerCuts: number;
  restarts: number;
  freezes: number;
  diskFailures: number;
  framesLost: number;
  tornWrites: number;
  lateOpinions: number;
  failedOpinions: number;
  /** Messages of liars to honest validators. */
  whispers: number;
  junk: number;
  /** Equivocations and refused messages that honest validators reported. */
  equivocations: number;
  refused: number;
  /** Ranges of commits that nodes far behind took over. */
  synced: number;
  /** Old copies of a disk that their validator noticed. */
  restoresFound: number;
  /** Starts from a snapshot; removals of old history; answers that something was removed. */
  snapshotStarts: number;
  prunings: number;
  pruned: number;
  /** Snapshots from peers that were installed, and peers that were given up for a wrong answer about one. */
  snapshotInstalls: number;
  snapshotWrongAnswers: number;
  /** Times that a validator deleted bodies of records. */
  bodyDeletions: number;
  /** Files of archives in which a bit was changed. */
  damagedFiles: number;
  /** Times that an operator confirmed a clock. */
  clockConfirmations: number;
  /** Newcomers that signed something. */
  newcomers: number;
  /** Epochs that ended. */
  epochs: number;
  /** Epochs that began with other consensus rules, and 1 if there is any. */
  switches: number;
  runsWithSwitch: number;
  /** Switches without an approved gate that liars were given for their blocks. */
  forcedSwitches: number;
  /** Epochs that operators ended offline, and those in which a lost member had the newest certificate. */
  recoveries: number;
  lostCertificates: number;
  /** Rounds in which the members have trained their model. */
  learningRounds: number;
}
export type CounterName = keyof Counters;

function zeroCounters(): Counters {
  return {
    calls: 0,
    findings: 0,
    reviewLies: 0,
    followed: 0,
    labels: 0,
    windowValues: 0,
    doubtedOrders: 0,
    guardedOrders: 0,
    messages: 0,
    bytes: 0,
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
    whispers: 0,
    junk: 0,
    equivocations: 0,
    refused: 0,
    synced: 0,
    restoresFound: 0,
    snapshotStarts: 0,
    prunings: 0,
    pruned: 0,
    snapshotInstalls: 0,
    snapshotWrongAnswers: 0,
    bodyDeletions: 0,
    damagedFiles: 0,
    clockConfirmations: 0,
    newcomers: 0,
    epochs: 0,
    switches: 0,
    runsWithSwitch: 0,
    forcedSwitches: 0,
    recoveries: 0,
    lostCertificates: 0,
    learningRounds: 0,
  };
}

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
  readonly counters: Counters = zeroCounters();
  /** One random generator for each purpose. Draws from one of them do not change the others. */
  readonly streams: Readonly<
    Record<
      | 'network'
      | 'channel'
      | 'disk'
      | 'faults'
      | 'clients'
      | 'callers'
      | 'models'
      | 'byzantine'
      | 'learning'
      | 'switches',
      SeededRandom
    >
  >;
  /** Writes a line to the trace of the run. */
  readonly note: (what: string) => void;
  /** Encoded proposals for liars to put into their blocks. */
  readonly smuggled: Uint8Array[] = [];
  /** Encoded proposals that the next block of a liar carries, whatever its move. */
  readonly forced: Uint8Array[] = [];
  readonly #shared = new Map<string, Uint8Array>();

  constructor(kernels: Kernels, seed: number, settings: Settings, note: (line: string) => void = () => undefined) {
    const chance = new SeededRandom(seed);
    this.settings = settings;
    this.kernels = withCheapSignatures(kernels, () => {
      this.counters.verifications += 1;
    });
    this.readBlock = sharedBlocks(this.kernels);
    this.streams = {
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
    };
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
          records: settings.keepBodiesMs === null ? {} : { keepBodiesMs: settings.keepBodiesMs },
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
