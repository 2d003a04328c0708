/** The archives of a committee without its consensus. They get the same made-up commits, and talk over their real channels on a virtual clock. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { type JsonRecord, recordKey, recordProposal } from '../../../src/app/record-format.ts';
import { Records } from '../../../src/app/records.ts';
import { toHex } from '../../../src/common/bytes.ts';
import { loadKernels } from '../../../src/kernels/load.ts';
import { Archivist, type ArchivistParts } from '../../../src/node/archive/archivist.ts';
import type { DecidedRows } from '../../../src/node/archive/commit-rows.ts';
import { decodeRequest, type Request } from '../../../src/node/archive/messages.ts';
import type { LogLine } from '../../../src/node/log.ts';
import { PeerChannel } from '../../../src/node/peer-channel.ts';
import { commitDigest, encodeCommit } from '../../../src/protocol/blocks/commit.ts';
import { DecisionList } from '../../../src/protocol/blocks/decisions.ts';
import { encodeProposal, identifyProposal } from '../../../src/protocol/blocks/proposal.ts';
import { committeeOf } from '../../../src/protocol/committee/committee.ts';
import type { IdentifiedProposal, PeerNumber } from '../../../src/protocol/types.ts';
import { SimArchiveDisk } from '../../../src/sim/edges/archive-disk.ts';
import { VirtualClock } from '../../../src/sim/edges/clock.ts';
import { cheapSigner, publicKeyOf, withCheapSignatures } from '../../../src/sim/edges/signatures.ts';
import { Life, ProcessClock } from '../../../src/sim/life.ts';
import { makeCommit, makeGenesis } from '../../support/chain.ts';
import { listOf } from '../../support/proposal-lists.ts';

export const kernels = withCheapSignatures(loadKernels(), () => undefined);
const plain = makeGenesis();
export const genesis = {
  ...plain,
  validators: plain.validators.map((each) => ({ ...each, publicKey: toHex(publicKeyOf(kernels, each.name)) })),
};
export const committee = committeeOf(kernels, genesis);
export const SEGMENT = 10;
export const KEY_LIMIT = 16;
export const COMMIT_MS = 1000;
const APPROVE = (1 << 14) + 9000;
const REJECT = (2 << 14) + 8000;

export const keyOf = (key: string) => recordKey(kernels, 'loan', key);

export function proposalOf(key: string, amount = 1): IdentifiedProposal {
  const record: JsonRecord = { kind: 'loan', key, data: { amount } };
  return identifyProposal(kernels, encodeProposal(recordProposal(kernels, record, new Uint8Array(16), 1)));
}

/** Commit `index` approves the key `a-INDEX` and rejects `r-INDEX`. Every fifth commit decides nothing. */
export function rowsOf(index: number): DecidedRows {
  const proposals = index % 5 === 0 ? [] : [proposalOf(`a-${index}`), proposalOf(`r-${index}`)];
  const commit = { ...makeCommit(committee, index), timestampMs: index * COMMIT_MS };
  const decisions = DecisionList.of(
    proposals.map(({ id }, i) => ({
      id,
      decision: i === 0 ? 'APPROVED' : 'REJECTED',
      reason: 'QUORUM',
      confidence: 9000,
    })),
  );
  const ballots = [APPROVE, APPROVE, 0, APPROVE, REJECT, APPROVE, REJECT, 0];
  const models = ballots.map((ballot) => (ballot === 0 ? '' : '0123456789abcdef'));
  const votes = {
    validators: 4,
    proposers: [1, 2],
    rounds: [index, index],
    ballots,
    models,
    logits: ballots.map(() => 0),
  };
  return { commit, digest: commitDigest(kernels, commit), decisions, proposals: listOf(proposals), votes };
}

type Answer = Uint8Array | undefined;

export class Member {
  readonly disk: SimArchiveDisk;
  readonly lines: LogLine[] = [];
  readonly meta = new Map<string, Uint8Array>();
  /** The blocks in its store. */
  readonly blocks: Uint8Array[] = [];
  archivist!: Archivist;
  channel: PeerChannel | undefined;
  records!: Records;
  /** The newest commit that it has executed. All are certified. */
  executed = 0;
  /** Changes its answers to peers. */
  tamper = (_: Request, answer: Answer): Answer | Promise<Answer> => answer;
  /** Resolves when its block log is durable. */
  syncStore = () => Promise.resolve();
  options: Partial<ArchivistParts> & { keepBodiesMs?: number } = {};
  #life = new Life();
  readonly #network: Archives;
  readonly #index: number;

  constructor(network: Archives, index: number) {
    this.#network = network;
    this.#index = index;
    this.disk = new SimArchiveDisk(() => new Promise((resolve) => this.#clock().after(1, resolve)));
  }

  get reader() {
    return this.archivist.reader;
  }

  get codes(): string[] {
    return this.lines.map(({ code }) => code);
  }

  /** What it wants, such as `records 3-4`. These commits have no certificates, so proofs are left out. */
  get wanted(): string[] {
    const all = this.archivist.history.wanted!.filter(({ what }) => what !== 'proofs');
    return all.map(({ what, first, last }) => `${what} ${first}-${last}`);
  }

  /** The ids of all final decisions, in order. */
  get ids(): string[] {
    return Array.from(this.reader.after({ commit: 0, position: 0 }), ({ decided }) => toHex(decided.id));
  }

  /** Starts with the state after commit `from`, as from a snapshot, and executes the commits up to `to` again. */
  start(from = this.executed, to = from): this {
    const { members } = this.#network;
    const [self, life] = [this.#index as PeerNumber, new Life()];
    this.#life = life;
    const clock = this.#clock();
    const send = (peer: PeerNumber, bytes: Uint8Array) =>
      clock.after(1, () => members[peer]!.channel?.receive(self, bytes));
    const channel = new PeerChannel({ clock, send, onFailed: fail });
    this.records = new Records({ kernels, chainId: committee.chainId }, KEY_LIMIT);
    for (let index = 1; index <= from; index++) this.#execute(index);
    this.executed = from;
    const verifier = kernels.createVerifier({ maxKeys: 4 });
    const { sign } = cheapSigner(kernels, committee.validators[self]!.publicKey);
    const member = this;
    this.archivist = new Archivist({
      passedMs: () => this.passedMs ?? Number.POSITIVE_INFINITY,
      ...{ kernels, clock, sign, disk: this.disk, recordKeys: () => this.records, segmentCommits: SEGMENT },
      log: (line) => this.lines.push(line),
      store: {
        firstCommitIndex: Math.max(1, from),
        commit: (index) => {
          if (index !== this.executed || index === 0) return undefined;
          const none = new Uint8Array(0);
          return { index, leaderRound: index, commit: encodeCommit(rowsOf(index).commit), refs: none, leaves: none };
        },
        block: () => undefined,
        blocksFrom: () => this.blocks.values(),
        sync: () => this.syncStore(),
        getMeta: (name) => this.meta.get(name),
        setMeta: (name, value) => void this.meta.set(name, value),
      },
      certificates: {
        of: () => undefined,
        get newestIndex() {
          return member.executed;
        },
      },
      channel: {
        peersWith: (feature) => channel.peersWith(feature),
        request: (...args) => channel.request(...args),
        onAnnounced: (listener) => channel.onAnnounced(listener),
        offer: (feature, handler) => {
          channel.offer(feature, async (peer, body) => this.tamper(decodeRequest(body), await handler!(peer, body)));
        },
      },
      committee: () => committee,
      committeeOf: (epoch) => (epoch === 0 ? committee : undefined),
      pooledKinds: new Set(),
      self: () => self,
      author: () => self,
      authorOf: (peer) => peer,
      verify: (...args) => verifier.verify(...args),
      bodiesDueAt: (nowMs) => nowMs - (this.options.keepBodiesMs ?? Number.POSITIVE_INFINITY),
      keepDecisions: 'all',
      onFailed: fail,
      ...this.options,
    });
    this.run(to);
    this.archivist.reached(to);
    this.channel = channel;
    for (const [peer, other] of members.entries()) {
      if (other === this || other.channel === undefined) continue;
      other.channel.peerUp(self);
      channel.peerUp(peer as PeerNumber);
    }
    return this;
  }

  /** The names of clients, by the ids of their proposals. */
  readonly clients = new Map<string, string>();

  /** Executes the commits up to `last`. */
  run(last: number): void {
    while (this.executed < last) {
      const rows = this.#execute(++this.executed);
      const idOf = (i: number) => Buffer.from(rows.decisions.leaves).toString('hex', 40 * i, 40 * i + 32);
      this.archivist.executed(rows, (i) => this.clients.get(idOf(i)) ?? '');
      this.archivist.certified(this.executed);
    }
  }

  /** Ends the process at once. `survives`: see `SimArchiveDisk.crash`. */
  crash(survives = () => false): void {
    this.#life.end();
    this.channel = undefined;
    for (const { channel } of this.#network.members) channel?.peerDown(this.#index as PeerNumber);
    this.disk.crash(survives);
  }

  /** Changes some bits in one byte of the file whose name matches. A negative position counts from its end. */
  damage(name: RegExp, position: number, bits = 0xff): void {
    const file = this.disk.names().find((each) => name.test(each))!;
    const at = position < 0 ? this.disk.size(file) + position : position;
    for (let bit = 0; bit < 8; bit++) if (bits & (1 << bit)) this.disk.flip(file, 8 * at + bit);
  }

  #execute(index: number): DecidedRows {
    const rows = rowsOf(index);
    this.records.finalizeBlock({
      index,
      timestampMs: 0,
      approved: rows.proposals.slice(0, Math.min(1, rows.proposals.length)),
    });
    return rows;
  }

  #clock(): ProcessClock {
    return new ProcessClock(this.#network.clock, this.#life, 0);
  }
}

export class Archives {
  readonly clock = new VirtualClock(0);
  readonly members: readonly Member[] = committee.validators.map((_, index) => new Member(this, index));

  /** Starts these members, lets them execute the commits up to `last`, and waits a little. */
  async run(indexes: readonly number[], last: number): Promise<this> {
    const members = indexes.map((index) => this.members[index]!);
    for (const member of members) if (member.channel === undefined) member.start();
    await this.wait(100);
    for (const member of members) member.run(last);
    await this.wait(15_000);
    return this;
  }

  async wait(ms: number): Promise<void> {
    const untilMs = this.clock.nowMs + ms;
    do await nextTurn();
    while (this.clock.step(untilMs));
  }
}

/** The ids of the decisions of these commits. */
export function idsOf(first: number, last: number): string[] {
  const all = Array.from({ length: last - first + 1 }, (_, i) => [...rowsOf(first + i).proposals]);
  return all.flat().map(({ id }) => toHex(id));
}

function fail(error: unknown): never {
  throw error;
}
