/**
 * Decides whether an approving finding counts now, and takes people's answers. `findingOn` and `shown` only read. An amount is reserved only
 * for a person's approval, for a vote on a ruling, and for the sender's own ruling.
 *
 * A case is in flight at all members while an approving ruling on it is being decided. Under a veto, a case is also in flight for a minute
 * after this member has approved it.
 */
import type { Answer } from '../../app/ruling-format.ts';
import type { Refusal } from '../../client/messages.ts';
import type { CaseCause, FindingSource } from '../../client/review.ts';
import { PqError } from '../../common/errors.ts';
import { type Case, type Finding, senderOf } from './case-book.ts';
import type { Named } from './causes.ts';
import { findingIn } from './finding-log.ts';
import { isCovered, offered, seenAfter, stoppingIn, unseenIn } from './law.ts';
import { LOOK_MS, MAX_SEEN, NOTICE_ROUNDS, TURN_MS, VETO_RETRY_MS } from './limits.ts';
import type { Notice } from './notices.ts';
import type { Reviews, ReviewsParts } from './reviews.ts';
import { toldWith, WITHOUT_TOTALS, type WithTotals } from './totals.ts';

interface ApprovalsParts
  extends Pick<ReviewsParts, 'clock' | 'time' | 'store' | 'log' | 'vetoes' | 'totalsOn' | 'consensus'> {
  readonly commitMs: () => number;
  readonly lookIn: (delayMs: number) => void;
  /** Called once for each case whose approval an objection stops. */
  readonly onObjected: () => void;
}

type CountingFinding = Omit<Finding, 'source'> & { readonly source: FindingSource };

/** A person's answer. `by`: the name of the client. `overrule`: the ids of the new objections that the person has seen. */
interface GivenAnswer {
  readonly answer: Answer;
  readonly by: string;
  readonly note: string | undefined;
  readonly overrule: readonly string[];
}

/** `hidesWindows`: the client's scope hides their values. `looked`: the checks' answer to this look. */
interface Viewer {
  readonly hidesWindows: boolean;
  readonly looked?: readonly Named[] | undefined;
}

export class Approvals {
  readonly #parts: ApprovalsParts;
  readonly #reviews: Reviews;
  readonly #objected = new WeakSet<Case>();
  /** The checks that a person's approval waits for. A later answer must not overtake it. */
  readonly #asking = new WeakMap<Case, Promise<void>>();
  /** The time of the last notice of each member and type that has acted at once. */
  readonly #noticedMs = new WeakMap<Case, Map<string, number>>();

  constructor(parts: ApprovalsParts, reviews: Reviews) {
    this.#parts = parts;
    this.#reviews = reviews;
  }

  /** The finding that this node votes by, after the last answers of its rules, vetoes and checks. */
  findingOn(open: Case): CountingFinding | undefined {
    const given = this.#givenOn(open);
    if (given?.answer !== 'approve') return given;
    return countingOf(given, this.#isStopped(open), this.#parts.vetoes.on(open, false));
  }

  /** The finding and the causes under today's rules and vetoes, the gravest cause first. */
  shown(open: Case, viewer: Viewer): { finding: CountingFinding | undefined; causes: CaseCause[] } {
    const withTotals = this.#totalsFor(open, viewer);
    const { causes, isStopped } = this.#reviews.objections.viewOf(open, withTotals, viewer.looked);
    const refusal = this.#parts.vetoes.on(open, true);
    if (refusal?.code === 'RECORD_VETOED')
      causes.unshift({ type: 'VETO', text: withTotals(refusal.message, refusal.rule) });
    else if (refusal) causes.unshift({ type: 'FAILURE', text: withTotals(refusal.message, refusal.rule) });
    const given = this.#givenOn(open);
    return { finding: given?.answer === 'approve' ? countingOf(given, isStopped, refusal) : given, causes };
  }

  /** Computes rules and vetoes again, because a list or a window may have changed. An approval that still counts reserves its amount. */
  confirm(open: Case): Answer | undefined {
    const given = this.#givenOn(open);
    if (given?.answer !== 'approve') return given?.answer;
    const { vetoes } = this.#parts;
    this.#reviews.objections.computeRules(open);
    const isStopped = this.#isStopped(open);
    const refusal = isStopped ? vetoes.renew(open, true) : vetoes.beforeApproval(open);
    this.#storeVeto(open, refusal);
    return countingOf(given, isStopped, refusal)?.answer;
  }

  /** Keeps the answers on an approved case up to date, and returns its finding. No event tells when a veto can be computed again. */
  watch(open: Case): CountingFinding | undefined {
    const { objections } = this.#reviews;
    if (this.#givenOn(open)?.answer === 'approve') this.#storeVeto(open, this.#parts.vetoes.renew(open, false));
    const finding = this.findingOn(open);
    if (open.finding?.answer !== 'approve') return finding;
    objections.watch(open, finding === undefined);
    if (finding !== undefined) return finding;
    this.#parts.lookIn(VETO_RETRY_MS);
    if (!this.#objected.has(open) && stoppingIn(objections.factsOf(open)).some(({ type }) => type !== 'FAILURE')) {
      this.#objected.add(open);
      this.#parts.onObjected();
    }
    return undefined;
  }

  /** This node's answer to a proposed ruling. If its checks must be asked first, it has none, and makes an attempt of its own afterwards. */
  voteOn(open: Case, proposed: Answer): Answer | undefined {
    const answer = this.confirm(open);
    if (proposed === 'reject' || answer === 'reject' || open.finding?.answer !== 'approve') return answer;
    if (this.#reviews.objections.refresh(open, 'ruling') && answer !== undefined) return answer;
    this.#reviews.attempts.hasten(open, 0);
    return undefined;
  }

  /** True if only another member may propose to approve a case. */
  awaitsSender(open: Case): boolean {
    return this.#reviews.needsSender(open) && senderOf(open) !== this.#reviews.member?.name;
  }

  /**
   * Replaces the finding on an open case by that of a person. Resolves when it is on disk, with the names of the overruled objections.
   * `isNew`: it replaces no equal answer of a person. Throws `RECORD_VETOED`, `VETO_UNKNOWN`, `REVIEW_OBJECTION`, `REVIEW_ENDED`, `NODE_STOPPED`.
   */
  async answer(
    open: Case,
    { answer, by, note, overrule }: GivenAnswer,
    viewer: Viewer,
  ): Promise<{ overruled: string[]; isNew: boolean }> {
    const reviews = this.#reviews;
    const { clock, log, store, lookIn } = this.#parts;
    const asking = answer === 'approve' ? reviews.objections.askForAnswer(open) : this.#asking.get(open);
    if (asking !== undefined) {
      this.#asking.set(open, asking);
      await asking;
      reviews.requireRunning();
      if (!reviews.isOpen(open)) throw new PqError('REVIEW_ENDED', 'This case has just ended.', { id: open.id });
    }
    const overruled =
      answer === 'approve' ? this.#requireApprovable(open, overrule, this.#totalsFor(open, viewer)) : [];
    const { finding: last } = open;
    const isNew = last?.source !== 'PERSON' || last.answer !== answer;
    const named = overruled.length > 0 && { overruled };
    if (isNew || last.by !== by || last.note !== note || named) {
      const facts = reviews.objections.factsOf(open);
      const seen = answer === 'approve' && { seen: seenAfter(facts, overrule).slice(0, MAX_SEEN) };
      reviews.setFinding(open, {
        answer,
        source: 'PERSON',
        by,
        atMs: clock.systemMs(),
        ...(note && { note }),
        ...seen,
      });
      reviews.findings.add({ ...findingIn(open)!, ...named });
      const message = `A person has given the finding "${answer}" on the case ${open.id}.${named ? ` It overrules: ${overruled.join(', ')}.` : ''}`;
      log({ level: 'info', code: 'REVIEW_FINDING', message, data: { id: open.id, answer, by, ...named } });
    }
    if (answer === 'approve') reviews.notices.tell('approved', open.id);
    await store.sync();
    reviews.attempts.restart(open, 0);
    lookIn(LOOK_MS);
    return { overruled, isNew };
  }

  /**
   * A notice may be false, so each member's notices on a case act at once only after a pause. A pause for all members together would let a
   * liar delay true notices until the answers of the checks are too old.
   */
  noticed(open: Case, notice: Notice, member: number): void {
    const { attempts, objections } = this.#reviews;
    const { clock, consensus, vetoes, lookIn } = this.#parts;
    const answer = open.finding?.answer;
    const needsSender = this.#reviews.needsSender(open);
    if (answer === undefined) return;
    if (notice === 'ready' && (answer !== 'approve' || !needsSender || this.awaitsSender(open))) return;
    const noticedMs = this.#noticedMs.get(open) ?? new Map<string, number>();
    const source = `${member} ${notice}`;
    const pauseMs = NOTICE_ROUNDS * consensus.committee.size * TURN_MS;
    const leftMs = (noticedMs.get(source) ?? Number.NEGATIVE_INFINITY) + pauseMs - clock.now();
    // The member that has approved may propose no ruling, so only a rejecting one can show that the findings are divided.
    // A notice that comes too early is not lost. Its attempt waits for a second pause, so that the next notice can act at once.
    if (notice === 'ready' || (needsSender && answer === 'reject'))
      attempts.hasten(open, leftMs > 0 ? leftMs + pauseMs : 0);
    lookIn(LOOK_MS);
    if (leftMs > 0) return;
    this.#noticedMs.set(open, noticedMs.set(source, clock.now()));
    if (answer !== 'approve') return;
    // A ruling may follow, so the last answers of vetoes and checks are renewed.
    this.#storeVeto(open, vetoes.renew(open, true));
    if (notice === 'approved') objections.outdate(open);
    objections.refresh(open, 'ruling');
  }

  /** The finding before this member's objections and vetoes. */
  #givenOn(open: Case): CountingFinding | undefined {
    if (open.isVetoed) return { answer: 'reject', source: 'VETO' };
    const { time, commitMs } = this.#parts;
    const deadlineMs = this.#reviews.deadlineOf(open);
    if (commitMs() < deadlineMs) return open.finding;
    if (time.passedMs() >= deadlineMs) return { answer: 'reject', source: 'DEADLINE' };
    // The deadline may have passed. That ends nothing, but it allows no approval either.
    return time.latestMs() >= deadlineMs && open.finding?.answer === 'approve' ? undefined : open.finding;
  }

  #totalsFor(open: Case, { hidesWindows }: Viewer): WithTotals {
    return hidesWindows ? WITHOUT_TOTALS : this.#parts.totalsOn(open);
  }

  #isStopped(open: Case): boolean {
    return stoppingIn(this.#reviews.objections.factsOf(open)).length > 0;
  }

  /** Otherwise the approval would count again when the buckets behind the veto are deleted. */
  #storeVeto(open: Case, refusal: Refusal | undefined): void {
    if (refusal?.code === 'RECORD_VETOED' && open.finding?.answer === 'approve')
      this.#reviews.setFinding(open, rejectionBy(refusal));
  }

  /** Returns the names of the overruled objections. Their texts may quote the record, which logs and findings must not keep. */
  #requireApprovable(open: Case, overrule: readonly string[], withTotals: WithTotals): string[] {
    const { vetoes } = this.#parts;
    const { objections } = this.#reviews;
    objections.computeRules(open);
    const unseen = unseenIn(objections.factsOf(open));
    const isStopped = unseen.some((each) => !isCovered(each, overrule));
    const refusal = isStopped ? vetoes.renew(open, true) : vetoes.beforeApproval(open);
    this.#storeVeto(open, refusal);
    if (refusal !== undefined)
      throw new PqError(
        refusal.code,
        withTotals(refusal.message, refusal.rule),
        refusal.isTemporary && { isTemporary: true },
      );
    if (isStopped) throw objectionError(unseen.map((each) => toldWith(withTotals, offered(each))));
    return unseen.map(({ name, type }) => name ?? type);
  }
}

/** A veto turns an approval into a rejection. After an objection, or a veto that cannot be computed, it counts as no finding. */
function countingOf(approval: CountingFinding, isStopped: boolean, refusal?: Refusal): CountingFinding | undefined {
  if (refusal === undefined) return isStopped ? undefined : approval;
  return refusal.code === 'RECORD_VETOED' ? rejectionBy(refusal) : undefined;
}

function rejectionBy({ message }: Refusal): Finding {
  return { answer: 'reject', source: 'VOTE', note: message };
}

function objectionError(unseen: readonly Named[]): PqError {
  const overrule = [...new Set(unseen.map(({ id }) => id))];
  const texts = unseen.map(({ text }) => (/[.!?]$/.test(text) ? text : `${text}.`));
  const message = `This is new since the vote. ${texts.join(' ')} If a person has read this and still approves, overrule ${overrule.join(',')}.`;
  return new PqError('REVIEW_OBJECTION', message, { overrule });
}
