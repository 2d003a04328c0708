import { setImmediate as nextTurn } from 'node:timers/promises';
import { ClientService } from '../api/client-service.ts';
import { statusOfTerms } from '../app/terms.ts';
import type { NodeStats } from '../client/events.ts';
import type { NodeStatus } from '../client/messages.ts';
import { equalBytes, toHex } from '../common/bytes.ts';
import type { PqError } from '../common/errors.ts';
import { moveStop } from '../home/hand-over/lone-move.ts';
import { createFeatures, type Features } from '../member/features.ts';
import type { NodeParts } from '../member/host.ts';
import { closeInOrder } from '../node/close-in-order.ts';
import { committeeViewOf } from '../node/committee-view.ts';
import { NodeCore } from '../node/core.ts';
import { EpochWitnesses } from '../node/epoch-witnesses.ts';
import type { Feature } from '../node/feature.ts';
import { checkStoredHistory } from '../node/history/checkpoint-guard.ts';
import { recover, recoveredText } from '../node/history/recovery.ts';
import type { NodeMember } from '../node/known-network.ts';
import type { Figures } from '../node/metrics/definitions.ts';
import { type StatsSources, shownDoubtsOf, statsOf, statusOf } from '../node/monitor/stats.ts';
import { problemsOf } from '../node/problem.ts';
import { shareRounds } from '../node/round-requests.ts';
import { AMENDMENTS_FEATURE } from '../protocol/committee/amendment-parts.ts';
import type { Committee } from '../protocol/committee/committee.ts';
import { RULES_3_FEATURE } from '../protocol/committee/switch-gate.ts';
import { encodeEpochChain, encodeEpochLink } from '../protocol/proofs/epoch-chain.ts';
import type { AuthorIndex } from '../protocol/types.ts';
import type { CommitteeChange, Transport, TransportHandlers } from '../qzmq/transport.ts';
import { NodeService } from '../service/service.ts';

/** How long waiting calls may delay a stop, and the time between two looks at them. Milliseconds. */
const DRAIN_MS = 5_000;
const DRAIN_LOOK_MS = 20;

/** The life of a node: its core, its features and its service. Call {@link recover}, then {@link attach}. The node runs until {@link stop} or a fatal error. */
export class RunningNode {
  /** Answers the calls of clients and programs. */
  readonly service: NodeService;
  readonly #parts: NodeParts;
  readonly #core: NodeCore<Features, NodeParts>;
  readonly #witnesses: EpochWitnesses;
  readonly #exit = Promise.withResolvers<0 | 1>();
  readonly #stopBegun = Promise.withResolvers<void>();
  readonly #startedMs: number;
  readonly consensus = () => this.#core.consensus.status(); // For programs that run the node in their own process.
  readonly #cpuAtStart = process.cpuUsage();
  #stopping: Promise<void> | undefined;
  #fatal: PqError | undefined;
  #isDraining = false;

  constructor(parts: NodeParts) {
    this.#parts = parts;
    this.#startedMs = parts.clock.now();
    const core: NodeCore<Features, NodeParts> = new NodeCore(
      parts,
      {
        serve: (session) => new ClientService(session, this.service, parts.access),
        submit: (proposals, client) => this.service.proposals.submit(proposals, client),
        figures: () => this.#figures(),
        isServing: () => this.#isServing,
        onFatal: (error) => this.#onFatal(error),
        onHalt: (error) => this.#end(error),
      },
      createFeatures,
    );
    this.#core = core;
    const { sessions, consensus } = core;
    this.#witnesses = new EpochWitnesses({ channel: sessions.channel, consensus, peers: () => sessions.peers });
    const isSigning = (): boolean => core.isSigning;
    this.service = new NodeService({
      genesis: core.parts.genesis,
      identity: core.parts.identity,
      kernels: core.parts.kernels,
      clock: core.parts.clock,
      store: core.parts.store,
      agent: core.parts.agent,
      randomSalt: core.parts.randomSalt,
      audit: core.parts.audit,
      searchVetoes: core.parts.searchVetoes,
      plainKinds: core.parts.plainKinds,
      application: core.application,
      admission: core.admission,
      kindGate: core.kindGate,
      timeWatch: core.timeWatch,
      decisions: core.decisions,
      certificates: core.certificates,
      archivist: core.archivist,
      archivedProposals: core.archivedProposals,
      epochs: core.epochs,
      evidence: core.evidence,
      hub: core.hub,
      reporter: core.reporter,
      metrics: core.metrics,
      screening: core.features.screening,
      reading: core.reading,
      windows: core.features.windows,
      policies: core.features.policies,
      reviews: core.features.reviews,
      learning: core.features.learning,
      forests: core.features.forests,
      owners: core.features.owners,
      changes: core.features.changes,
      asJudged: core.features.asJudged,
      isWithheld: core.features.isWithheld,
      makeRounds: shareRounds({ channel: core.sessions.channel, isSigning, makeRounds: core.makeRounds }),
      consensus: this.consensus,
      stake: () => {
        const { quorum, total } = core.consensus.committee;
        return { connected: core.connectedStake, quorum, total };
      },
      maxExpiryAt: (timeMs) => {
        const present = core.consensus.committee;
        const then = core.epochs.committeeAt(parts.kernels, parts.committee, present, timeMs) ?? present;
        return Math.max(then.parameters.maxExpiryMs, present.parameters.maxExpiryMs);
      },
      stopping: this.stopping,
      isBeforeCheckpoint: () => this.#isBeforeCheckpoint,
      isTakingSnapshot: () => core.snapshotSync.progress !== null,
      isServing: () => this.#isServing,
      isSigning,
      status: () => this.status(),
      stats: () => this.stats(),
      memberNames: () => consensus.committee.validators.map(({ name }) => name),
    });
  }

  /** This node's index in the current committee; null while it is not a member. */
  get index(): AuthorIndex | null {
    return this.#core.consensus.self;
  }

  /** For the simulator: true if the windows will ask for rounds within this time, in milliseconds. */
  hasOverdueFlight(withinMs: number): boolean {
    return this.#core.features.windows.hasOverdueFlight(withinMs);
  }

  /** The voting window of the current epoch, milliseconds. */
  get openMs(): number {
    return this.#core.consensus.committee.parameters.openMs;
  }

  /** Address that the node listens at, HOST:PORT. */
  get address(): string {
    return this.#core.sessions.address;
  }

  /** Address for clients, HOST:PORT. It is {@link address}, unless they have one of their own. */
  get clientAddress(): string {
    return this.#core.sessions.clientAddress;
  }

  /** Resolves with the exit code when the node has stopped: 0 after {@link stop}, 1 after a fatal error or if a part failed to close. */
  get exited(): Promise<0 | 1> {
    return this.#exit.promise;
  }

  /** Resolves when the node begins to stop. */
  get stopping(): Promise<void> {
    return this.#stopBegun.promise;
  }

  /**
   * Recovers the state from the store, and starts the consensus. Throws the errors of recovery, and the fatal error of the consensus if
   * there was one.
   */
  async recover(): Promise<void> {
    const { kernels, store, log, epochs, checkpoint } = this.#parts;
    if (checkpoint !== undefined) checkStoredHistory(kernels, checkpoint, store, this.#core.epochs);
    const { all } = this.#core.features;
    for (const feature of all) feature.check?.();
    for (const feature of all) await feature.open?.();
    // After work on the disk, the first turn comes before the waiting calls are read.
    await nextTurn();
    await nextTurn();
    const recovered = await recover(this.#core.recoveryParts()).catch((error: unknown) => {
      throw this.#fatal ?? error;
    });
    if (this.#fatal !== undefined) throw this.#fatal;
    this.#core.recovered('store');
    log({ level: 'info', code: 'RECOVERED', message: recoveredText(recovered), data: { ...recovered } });
    await this.#core.snapshotSync.start(epochs);
  }

  /** The handlers that the transport must be created with. */
  get handlers(): TransportHandlers {
    return this.#core.sessions;
  }
  get committee(): CommitteeChange {
    return committeeViewOf(this.#core.consensus);
  }

  attach(transport: Transport): void {
    this.#core.sessions.attach(transport);
    this.#core.diskWatch?.start();
    this.#core.signerWatch.look();
  }

  stats(): NodeStats {
    return statsOf(this.#sources());
  }

  status(): NodeStatus {
    const { handOver, review = {} } = this.#parts;
    const sources = this.#sources();
    const stop = moveStop(handOver, sources, this.#core.snapshotSync.newest.committee.size === 1);
    const missingParts = handOver?.missing ?? [];
    const lack = `this home may lack data of these parts, see pq doctor: ${missingParts.join(', ')}`;
    const status = statusOf(sources, this.#isServing, [
      ...problemsOf({ code: 'HAND_OVER_OPEN', level: 'error', about: 'hand-over' }, stop ? [stop] : []),
      ...problemsOf({ code: 'PARTS_MISSING', level: 'warn', about: 'home' }, missingParts.length > 0 ? [lack] : []),
      ...(handOver?.problems ?? []),
      ...Object.values(review).flatMap(({ models }) => shownDoubtsOf(models?.stats?.())),
      ...(this.#parts.problems?.() ?? []),
    ]);
    const { agreement, changes } = this.#core.features;
    return {
      ...status,
      ...(missingParts.length > 0 && { missingParts }),
      recentVotes: agreement.recentVotes(),
      proposedChanges: changes.list(),
    };
  }

  members(): NodeMember[] {
    return this.#membersOf(this.#core.consensus.committee);
  }

  /** The members of the newest committee that this node can prove. It may not have reached their epoch. */
  newestMembers(): NodeMember[] {
    return this.#membersOf(this.#core.snapshotSync.newest.committee);
  }

  get newestEpoch(): number {
    return this.#core.snapshotSync.newest.committee.epoch;
  }

  /** The encoded chain of epochs from genesis to the newest one. */
  epochChain(): Uint8Array {
    const links = Array.from({ length: this.newestEpoch }, (_, epoch) => this.#core.epochs.link(epoch) ?? []);
    return encodeEpochChain(links.flat().map(encodeEpochLink));
  }

  /** True if the other members can reach the current epoch without this node. `key`: the beginning of its member's key in that epoch, hex. */
  isEpochShared(key: string): Promise<boolean> {
    const own = this.#core.consensus.committee.validators.find(({ publicKey }) => toHex(publicKey).startsWith(key));
    return this.#witnesses.areEnough(own?.stake ?? 0);
  }

  /** Call it after {@link recover}. Throws the codes of a wrong chain. */
  async followEpochs(chain: Uint8Array): Promise<void> {
    await this.#core.snapshotSync.newest.follow(chain);
  }

  #membersOf({ validators, quorum }: Committee): NodeMember[] {
    const roster = this.#core.consensus.roster();
    return validators.map(({ name, stake, publicKey, ed25519Key, gateKey }) => {
      const peer = roster.find((entry) => equalBytes(entry.publicKey, publicKey))?.number;
      const keys = { publicKey: toHex(publicKey), ed25519Key: toHex(ed25519Key), gateKey: toHex(gateKey) };
      const endpoint = peer === undefined ? undefined : this.#core.sessions.endpointOf(peer);
      return { name, ...keys, endpoint, ...(stake >= quorum && { isQuorum: true }) };
    });
  }

  get #isServing(): boolean {
    return !this.#core.driver.stopped && !this.#isDraining;
  }

  /**
   * Prepares a stop: the node is not ready, and takes no more proposals. Resolves when its proposals are decided and no call waits, but
   * after five seconds at the latest.
   */
  async drain(): Promise<void> {
    const { clock } = this.#parts;
    this.#isDraining = true;
    const endMs = clock.now() + DRAIN_MS;
    while (
      !this.#core.driver.stopped &&
      clock.now() < endMs &&
      this.#core.admission.pending + this.service.waiting.size > 0
    ) {
      await new Promise<void>((resolve) => clock.after(DRAIN_LOOK_MS, resolve));
    }
  }

  /** Stops the node: ends signing, sends the notifications that are due, writes all data to disk, and closes. Resolves when all this is done. */
  stop({ keepsAgent = false } = {}): Promise<void> {
    return this.#stop(0, keepsAgent);
  }

  /** Never rejects. If a part fails to close, the error is logged, the exit code is 1, and the other parts are closed all the same. */
  #stop(code: 0 | 1, keepsAgent = false): Promise<void> {
    this.#stopping ??= this.#close(keepsAgent).then((clean) => this.#exit.resolve(clean ? code : 1));
    return this.#stopping;
  }

  /** Ends signing, sends the notifications that are due, then closes the parts in order. The store comes last, because other parts write to it. */
  async #close(keepsAgent: boolean): Promise<boolean> {
    const { store, lastSigned, agent } = this.#parts;
    const { all } = this.#core.features;
    const featuresBefore = (part: Feature['closesBefore']): (() => Promise<void> | undefined)[] =>
      all.filter(({ closesBefore = 'store' }) => closesBefore === part).map((feature) => () => feature.close?.());
    this.#core.driver.stop();
    for (const feature of all) feature.stop?.();
    this.#core.metrics.stop();
    this.#core.signerWatch.stop();
    this.#core.diskWatch?.stop();
    this.#stopBegun.resolve();
    const steps = [
      () => (this.#fatal?.code === 'OWN_BLOCK_UNKNOWN' ? lastSigned.revoke() : undefined),
      () => this.#core.snapshotSync.stop(),
      () => this.#core.sealer.settled(),
      () => this.#core.certificates.store(),
      () => this.#core.decisions.flush(),
      () => this.#core.history.stop(),
      ...featuresBefore('archive'),
      () => this.#core.archivist.stop(),
      () => this.#core.sessions.close(),
      ...featuresBefore('agent'),
      () => (keepsAgent ? undefined : agent.close()),
      ...featuresBefore('store'),
      () => this.#core.timeWatch.stop(),
      () => lastSigned.close(),
      () => store.close(),
    ];
    return closeInOrder(steps, (error) => {
      this.#core.warn(
        'STOP_FAILED',
        'A part of the node failed to stop; acknowledged proposals are safe in the log',
        error,
      );
    });
  }

  get #isBeforeCheckpoint(): boolean {
    const { checkpoint } = this.#parts;
    return checkpoint !== undefined && this.#core.consensus.status().executedIndex < checkpoint.lastCommit;
  }

  #sources(): StatsSources {
    const status = this.#core.consensus.status();
    return {
      committee: this.#core.consensus.committee,
      startedMs: this.#startedMs,
      nowMs: this.#parts.clock.now(),
      consensus: this.#isBeforeCheckpoint ? { ...status, behind: true } : status,
      snapshotSync: this.#core.snapshotSync,
      history: this.#core.archivist.history,
      counters: this.#core.reporter.counters,
      agent: this.#parts.agent.stats(),
      forests: this.#core.features.forests?.status(),
      missingVotes: this.#core.driver.missingVotes,
      memberVotes: this.#core.features.learning.memberVotes(),
      transport: this.#core.sessions.stats,
      peers: this.#core.consensus.authorsOf(this.#core.sessions.peers),
      withoutRules3: this.#core.peerRules.without(RULES_3_FEATURE),
      withoutAmendments: this.#core.peerRules.without(AMENDMENTS_FEATURE),
      terms: statusOfTerms(this.#parts.kernels, this.#core.application.terms()),
      signerWatch: this.#core.signerWatch,
      isDiskStalled: this.#core.diskWatch?.isStalled === true,
      cpuAtStart: this.#cpuAtStart,
      timeProblem: this.#core.timeWatch.problem(),
      clock: this.#core.timeWatch.status(),
      features: this.#core.features.all,
      shortage: () => this.#core.shortage,
      keyProblem: () =>
        this.#core.application.recordKeys?.() === undefined ? undefined : this.service.freshness.problem(),
      signer: this.#core.signer.stats(),
      signing: this.#core.isSigning,
    };
  }

  #figures(): Figures {
    return {
      stats: this.stats(),
      status: this.status(),
      models: this.#parts.agent.stats().models,
      judgedPaths: this.#core.reading.paths,
      readCounts: this.#core.reading.counts,
      windowGaps: this.#core.features.windows.gaps.counts,
      waitingCalls: this.service.waiting.size,
      reviews: this.#core.features.reviews.figures(),
      oldestUndecidedMs: this.#core.admission.oldestPendingMs,
      clockOffsetsMs: this.#core.timeWatch.peers.offsets(),
    };
  }

  #onFatal(error: PqError): void {
    if (this.#stopping !== undefined) return;
    const { code, message, data } = error;
    this.#parts.log({ level: 'error', code, message, data });
    this.#core.reporter.alarm(true, code, message, data);
    this.#end(error);
  }

  /** Stops the node with exit code 1. The caller has reported the error already. */
  #end(error: PqError): void {
    if (this.#stopping !== undefined) return;
    this.#fatal = error;
    void this.#stop(1);
  }
}
