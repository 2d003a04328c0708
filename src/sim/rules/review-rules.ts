/** Checks what honest members say and do about reviewed records. It knows the rules, and what people have answered, but not how nodes keep cases. */

import { type JsonRecord, RULING_KIND, recordText } from '../../app/record-format.ts';
import { readRuling } from '../../app/ruling-format.ts';
import { AnswerVerifier } from '../../client/http/answer-verifier.ts';
import { FollowingVerifier } from '../../client/http/following-verifier.ts';
import type { Outcome } from '../../client/outcome.ts';
import type { ReviewAnswer, ReviewCase } from '../../client/review.ts';
import { fromHex, toHex } from '../../common/bytes.ts';
import type { ArchiveEntry } from '../../protocol/proofs/archive-entry.ts';
import { verdictOfBallot } from '../../protocol/proofs/archive-entry.ts';
import type { NodeService } from '../../service/service.ts';
import { LIFETIME_MS } from '../callers.ts';
import type { SimValidator } from '../validator.ts';
import type { SimWorld } from '../world.ts';
import type { Call } from './answer-rules.ts';
import type { Invariants } from './invariants.ts';

/** A simulated record. `votes` has the first vote of each validator, and `truth` says how people answer it, or that they ignore it. */
export interface Loan extends JsonRecord {
  readonly data: { readonly votes: string; readonly truth: 'good' | 'bad' | 'ignored'; readonly serial: number };
}

/** A finding that a person has given. Until it is acknowledged, a crash may lose it. */
interface Given {
  readonly answer: ReviewAnswer;
  /** The ruling that came before its case. */
  readonly earlier: string | undefined;
  readonly fromMs: number;
  acknowledgedMs: number | undefined;
  /** The home that had it is lost. */
  isLost: boolean;
}

/** A decision on a loan, or on a ruling about it. `name`: see {@link nameOf}. */
interface Decided {
  readonly id: string;
  readonly name: string;
  readonly loan: Loan;
  readonly entry: ArchiveEntry;
  readonly ruling: 'approve' | 'reject' | undefined;
  readonly isCarriedOut: boolean;
  /** The member that proposed the loan under the id that is decided or ruled on. */
  readonly sender: number;
}

export class ReviewRules {
  readonly #world: SimWorld;
  readonly #invariants: Invariants;
  readonly #liar: number | undefined;
  readonly #verifier: FollowingVerifier<AnswerVerifier>;
  /** The id that has said yes or is named as the winner, and the record that has looked approved, by key. */
  readonly #yes = new Map<string, string>();
  readonly #approved = new Map<string, string>();
  /** The findings that people have given, for each member and record. */
  readonly #findings = new Map<string, Given[]>();
  /** All decisions, and the answers on them, as they were at the first full check. Records may be deleted later. */
  #decided: Decided[] | undefined;
  readonly #answers = new Map<string, string>();

  constructor(world: SimWorld, invariants: Invariants, liar: number | undefined) {
    this.#world = world;
    this.#invariants = invariants;
    this.#liar = liar;
    this.#verifier = new FollowingVerifier(new AnswerVerifier(world.kernels, world.genesis));
  }

  /** True once any record under the loan's key has got its yes. */
  isTaken({ key }: Loan): boolean {
    return this.#yes.has(key ?? '');
  }

  /** Checks any answer of an honest member. */
  answered({ record, service, validator }: Omit<Call, 'proposes'>, outcome: Outcome): void {
    const { id, act, accepted, review, winner } = outcome;
    const key = record.key ?? id;
    const fail = (code: string): void =>
      this.#invariants.fail(code, { validator, record, id, act, state: review?.state });
    if (accepted || review?.answer === 'APPROVE') {
      const name = nameOf(record, id);
      if ((this.#approved.get(key) ?? name) !== name) fail('SIM_TWO_RECORDS_APPROVED');
      this.#approved.set(key, name);
    }
    if (review?.state === 'CLOSED' && winner === undefined) fail('SIM_CASE_CLOSED');
    if (act === 'YES' && (this.#yes.get(key) ?? id) !== id) fail('SIM_SECOND_YES');
    if (act === 'NO' && this.#yes.get(key) === id) fail('SIM_YES_CHANGED');
    if (act === 'YES' || winner !== undefined) this.#yes.set(key, winner ?? id);
    if (outcome.proof !== undefined) void this.#verify(service, outcome, act === 'YES');
  }

  /** Notes that a person gives a finding. The caller says later whether the node took it. */
  giving(member: number, shown: ReviewCase, answer: ReviewAnswer): { acknowledge(): void; withdraw(): void } {
    const { clock } = this.#world;
    const all = this.#findingsOf(member, nameOf(shown.record!, shown.id));
    const given: Given = {
      answer,
      earlier: shown.review.earlier,
      fromMs: clock.nowMs,
      acknowledgedMs: undefined,
      isLost: false,
    };
    all.push(given);
    return {
      acknowledge: () => {
        given.acknowledgedMs = clock.nowMs;
      },
      withdraw: () => void all.splice(all.indexOf(given), 1),
    };
  }

  /** Call it when a member's home is lost with its findings. */
  forget(member: number): void {
    for (const [name, all] of this.#findings)
      if (name.startsWith(`${member} `)) for (const given of all) given.isLost = true;
  }

  /** Checks an open case. A person's finding holds; only after a ruling, a new objection or the loss of the home may the case be unanswered. */
  shown(member: number, { id, record, review, finding, causes = [] }: ReviewCase): void {
    const all = this.#findingsOf(member, nameOf(record!, id));
    const lastAt = all.findLastIndex(({ acknowledgedMs }) => acknowledgedMs !== undefined);
    if (lastAt < 0 || finding?.source === 'VETO' || finding?.source === 'DEADLINE') return;
    const holds = all.slice(lastAt).some(({ answer, earlier, isLost }) => {
      return finding === undefined
        ? isLost || earlier !== review.earlier || (answer === 'APPROVE' && causes.some(({ newId }) => newId))
        : finding.source === 'PERSON' && finding.answer === answer;
    });
    if (!holds) this.#invariants.fail('SIM_FINDING_LOST', { member, record, given: all[lastAt]!.answer, finding });
  }

  /** Checks every id at every honest member, when the network is quiet. A later call expects the same answers. */
  async checkAll(honest: readonly SimValidator[]): Promise<void> {
    const isFirst = this.#decided === undefined;
    this.#decided ??= decidedIn(honest[0]!.node!.service);
    const stories = Map.groupBy(this.#decided, ({ name }) => name);
    for (const story of isFirst ? stories.values() : []) this.#checkBasis(story);
    for (const { index: validator, node } of honest) {
      for (const story of stories.values()) await this.#checkStory(validator, node!.service, story);
    }
  }

  /** All ids of one record show one case between two rulings, name the id that says yes, and prove their answers. */
  async #checkStory(validator: number, service: NodeService, story: readonly Decided[]): Promise<void> {
    const yes = story.find(({ ruling, isCarriedOut }) => ruling === undefined && isCarriedOut)?.id;
    const shownCases: string[] = [];
    for (const { id, loan: record, entry, ruling, isCarriedOut } of story) {
      if (ruling !== undefined) {
        if (isCarriedOut) shownCases.length = 0;
        continue;
      }
      const outcome = await service.records.get(id, { proof: true });
      const { act, copyOf, winner, review } = outcome;
      const fail = (code: string): void =>
        this.#invariants.fail(code, { validator, record, id, act, state: review?.state });
      this.answered({ record, service, validator }, outcome);
      const shownCase = JSON.stringify([review?.state, review?.case, review?.ruling, review?.answer]);
      // A late copy of a record whose key is taken may have no case to join.
      if (entry.decided.reason === 'SPLIT' && winner === undefined) shownCases.push(shownCase);
      if (new Set(shownCases).size > 1 || review?.state === 'OPEN') fail('SIM_CASES_DIFFER');
      const said = `${act} ${shownCase}`;
      if ((this.#answers.get(id) ?? said) !== said) fail('SIM_ANSWERS_DIFFER');
      const isKnown = outcome.key !== undefined || review?.answer === 'APPROVE';
      if (yes !== undefined && id !== yes && (winner !== yes || (isKnown && copyOf !== yes))) fail('SIM_COPY_UNNAMED');
      this.#answers.set(id, said);
      await this.#verify(service, outcome, act !== 'NOT_YET');
    }
  }

  /** A ruling needs findings of honest members or the deadline. No member votes for a record that a person has rejected there. */
  #checkBasis(story: readonly Decided[]): void {
    const { settings, committee } = this.#world;
    const [{ name, loan, entry: first }] = story as [Decided];
    const members = committee.validators.map(({ index }) => index).filter((index) => index !== this.#liar);
    const countWith = (votes: string, answer: ReviewAnswer): number =>
      members.filter((member) => {
        return (
          votes.includes(loan.data.votes[member]!) ||
          this.#findingsOf(member, name).some((each) => each.answer === answer)
        );
      }).length;
    let isRuledGood = false;
    for (const { id, entry, ruling, isCarriedOut, sender } of story) {
      const fail = (code: string): void => this.#invariants.fail(code, { id, record: loan, ruling });
      const isLate = entry.timeMs >= first.timeMs + settings.review!.withinMs;
      if (ruling === 'reject' && isCarriedOut && !isLate && countWith('r', 'REJECT') === 0) fail('SIM_RULING_BASELESS');
      const needed = committee.quorum - (committee.size - members.length);
      if (ruling === 'approve' && isCarriedOut && countWith('a?', 'APPROVE') < needed) fail('SIM_RULING_BASELESS');
      // A liar can propose a ruling in the sender's place.
      const isSkipped = entry.proposer !== sender && entry.proposer !== this.#liar;
      if (ruling === 'approve' && settings.review!.needsSender !== false && isSkipped) fail('SIM_SENDER_SKIPPED');
      for (const member of ruling === 'reject' || isRuledGood ? [] : members) {
        const ballot = entry.ballots[member]!;
        if (ballot !== 0 && verdictOfBallot(ballot) === 'APPROVE' && this.#hasRejected(member, name, entry))
          fail('SIM_FINDING_OVERRULED');
      }
      isRuledGood ||= ruling === 'approve' && isCarriedOut;
    }
  }

  /** True if a person's rejection was in force at a member from before a proposal was made until its decision. */
  #hasRejected(member: number, name: string, { expiryMs, timeMs }: ArchiveEntry): boolean {
    const all = this.#findingsOf(member, name);
    const lastAt = all.findLastIndex(
      ({ acknowledgedMs = Infinity }) => acknowledgedMs < expiryMs - LIFETIME_MS - 1_000,
    );
    const inForce = all.slice(lastAt).filter(({ fromMs }) => fromMs <= timeMs + 1_000);
    return lastAt >= 0 && inForce.every(({ answer, isLost }) => answer === 'REJECT' && !isLost);
  }

  async #verify(service: NodeService, outcome: Outcome, mustBeProved: boolean): Promise<void> {
    const { id, act } = outcome;
    const shown = await this.#verifier
      .check(
        (verifier) => verifier.verifyAnswer(outcome, { id }),
        async (epoch) => service.epochs.chainFrom(epoch),
      )
      .catch((error: unknown) => `${error}`);
    if (typeof shown === 'string' || (mustBeProved && shown.act !== act))
      this.#invariants.fail('SIM_ACT_UNPROVED', {
        id,
        act,
        state: outcome.review?.state,
        error: typeof shown === 'string' && shown,
      });
  }

  #findingsOf(member: number, name: string): Given[] {
    return this.#findings.getOrInsert(`${member} ${name}`, []);
  }
}

/** Proposals with one key and text are one record. Without a key, each proposal is a record of its own. */
function nameOf(record: JsonRecord, id: string): string {
  return record.key === undefined ? id : recordText(record);
}

/** The decisions on loans and on their rulings, in order. */
function decidedIn({ archive }: NodeService): Decided[] {
  const loans = new Map<string, Loan>();
  return [...archive.after({ commit: 0, position: 0 })].flatMap((decision) => {
    const { entry, isCarriedOut } = decision;
    const [id, record] = [toHex(entry.decided.id), decision.record()];
    if (record?.kind === 'loan') loans.set(id, record as Loan);
    const ruling = record?.kind === RULING_KIND ? readRuling(record) : undefined;
    const of = ruling?.of ?? id;
    const loan = loans.get(of);
    if (loan === undefined) return [];
    const sender = archive.byId(fromHex(of))!.entry.proposer;
    return { id, name: nameOf(loan, of), loan, entry, ruling: ruling?.answer, isCarriedOut, sender };
  });
}
