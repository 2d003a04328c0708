/** The parts of a real node between a proposal's bytes and a review's finding, without a network: scanner, windows, judge and log of votes. */
import { randomBytes } from 'node:crypto';
import { VERDICT_NAMES } from '../../src/agent/opinion.ts';
import { recordProposal } from '../../src/app/record-format.ts';
import { toHex } from '../../src/common/bytes.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { Policies } from '../../src/member/policies/policies.ts';
import { isKeptForPerson, reasonsOfVote } from '../../src/member/policies/vote-reasons.ts';
import { ModelFindings } from '../../src/member/review/model-findings.ts';
import { wallClock } from '../../src/node/clock.ts';
import { createApplication } from '../../src/node/drive/applications.ts';
import { explainedOf, recordData } from '../../src/node/drive/described.ts';
import { Judge } from '../../src/node/drive/judge.ts';
import { RecordReading } from '../../src/node/drive/record-reading.ts';
import { Payload } from '../../src/protocol/blocks/payload.ts';
import { encodeProposal, identifyProposal } from '../../src/protocol/blocks/proposal.ts';
import { withWindows } from '../../src/records/windows/window-values.ts';
import { SimArchiveDisk } from '../../src/sim/edges/archive-disk.ts';
import { Agent } from '../../src/validator/agent.ts';
import { devnetGenesis } from '../../src/validator/devnet.ts';
import { Member } from '../member/windows/block-draws.ts';
import { ManualClock } from '../node/manual-clock.ts';
import { JUDGE_WITHOUT_GUARDS } from '../node/without-guards.ts';
import { agentOf, once } from './agent.ts';

const kernels = loadKernels();
const application = createApplication(devnetGenesis(1), kernels);
const clock = wallClock();
const PEER = 1;
/** The slow model of the reviews approves all that it gets. */
const lenient = new Agent();
lenient.addModule('all', { verdict: 'approve', weight: 1 });

const proposalOf = (record) =>
  identifyProposal(kernels, encodeProposal(recordProposal(kernels, record, randomBytes(16), Date.now() + 60_000)));

function fail(error) {
  throw error;
}

export class Validator {
  /** `path`: `twin` parses each record, in place of the kernel's scan. */
  static async of(policy, path = 'wasm') {
    return new Validator(policy.kind, await agentOf(policy), path);
  }

  constructor(kind, agent, path) {
    Object.assign(this, { kind, agent, path, seen: new Map() });
    this.reading = new RecordReading({ kernels, readers: () => agent.readers, rules: {} });
    this.policies = new Policies({
      agent,
      clock: new ManualClock(),
      disk: new SimArchiveDisk(),
      models: { keep: async () => undefined, open: async () => undefined },
      // The laws draw many records that must stop.
      log: (entry) => entry.code === 'RECORDS_STOPPED' || fail(entry),
      commit: () => 1,
      decisionOn: () => undefined,
    });
    this.policies.notePolicy();
    this.judge = new Judge({
      ...JUDGE_WITHOUT_GUARDS,
      clock,
      agent,
      application,
      ...(path !== 'twin' && { reading: this.reading }),
      problemOf: () => fail(new Error('A drawn record is invalid.')),
      deadlineMs: () => agent.config.timeoutPhase,
      windowMs: () => 4 * agent.config.timeoutPhase,
      pooledKinds: new Set(),
      policies: this.policies,
      windows: { ...JUDGE_WITHOUT_GUARDS.windows, see: (proposals, items) => this.#see(proposals, items) },
      onFailure: fail,
    });
  }

  /** One customer, payee and channel have a history. Drawn records are not counted, because the laws hold the windows fixed. */
  #see(proposals, items) {
    const { readers, policy } = this.agent;
    const [set] = policy.windows ?? [];
    if (set === undefined) return [];
    if (set.windows.length === 0) return items.map(({ kind }) => (kind === set.kind ? { set, values: [] } : undefined));
    const sightOf = ({ nowMs }, isKept) => ({ nowMs, seenMs: nowMs, isOwn: false, isKept });
    const member = once([policy.windows, policy.schemas, this.path], () => {
      const started = new Member(this.path).start(readers.policy);
      const earlier = this.#masked({ customer: 'busy', payee: '0x77ef', channel: 2, amount: 3000 });
      const read = readers.of(this.kind).withoutSchema().of(earlier);
      started.windows.seeAll([proposalOf(earlier)], [read], sightOf(started, true));
      return started;
    });
    member.readers = readers;
    return Array.from(proposals, (proposal, i) => {
      if (items[i].kind !== this.kind) return undefined;
      const [seen] = member.windows.seeAll([proposal], [items[i]], sightOf(member, false));
      this.seen.set(toHex(proposal.id), seen.values);
      return seen;
    });
  }

  /** Undefined if the mask refuses the record. */
  #masked({ kind = this.kind, ...data }) {
    const record = structuredClone({ kind, data });
    const schema = this.agent.readers.policy.schemas.get(kind);
    if (schema?.mask === undefined) return record;
    try {
      return schema.mask.apply(record).record;
    } catch (error) {
      return error.code === 'RECORD_VALUE' ? undefined : fail(error);
    }
  }

  /** Judges the records as one block of a peer. A refused record, and one without a vote, count as abstentions. */
  async vote(all) {
    const records = all.map((data) => this.#masked(data));
    const taken = records.filter(Boolean);
    const proposals = taken.map(proposalOf);
    const judgement = await this.judge.judge(Payload.of(kernels, proposals), PEER);
    return records.map((record) => {
      const at = taken.indexOf(record);
      return { record, id: proposals[at]?.id, verdict: VERDICT_NAMES[judgement?.verdicts[at]] ?? 'abstain' };
    });
  }

  async verdicts(all) {
    return (await this.vote(all)).map(({ verdict }) => verdict);
  }

  /** The record of a vote with its windows. */
  itemOf({ id, record }) {
    const { readers, policy } = this.agent;
    return withWindows(readers.one(recordData(record)), policy.windows?.[0], this.seen.get(toHex(id)) ?? []);
  }

  reasonsOf({ id, record }) {
    return reasonsOfVote(this.policies, { id, commit: 1, timeMs: Date.now() }, explainedOf(record, []));
  }

  /** The verdict after a review by models. With `abstain`, the case waits for a person. */
  review(vote) {
    const { id, record, verdict } = vote;
    if (verdict !== 'abstain' || record === undefined) return verdict;
    return new Promise((resolve, onFailed) => {
      const findings = new ModelFindings({
        clock,
        archive: { byId: () => ({ record: () => record }) },
        asJudged: () => this.itemOf(vote),
        voting: this.agent,
        slowFor: () => lenient,
        isForPerson: ({ kind }, isSlow) => isKeptForPerson(this.policies, { id, kind, commit: 1, timeMs: 0 }, isSlow),
        isWanted: () => true,
        onJudged: (_, finding) => resolve(finding?.answer ?? 'abstain'),
        onFailed,
      });
      findings.add({ id: toHex(id), kind: record.kind, ask: 'slow' });
      findings.run();
    });
  }

  async reviewed(all) {
    return Promise.all((await this.vote(all)).map((vote) => this.review(vote)));
  }
}

export const verdictsOf = async (policy, records) => (await Validator.of(policy)).verdicts(records);
