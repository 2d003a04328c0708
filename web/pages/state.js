// @ts-check
// Says how a proposal stands and why, in the same words for every view. It only words the answers of the node.
import { ask, fromNode, jsonOf } from '../api.js';
import { html } from '../markup.js';
import { capitalised, DECISIONS, listed, REASONS } from '../words.js';
import { RULING_KIND, rulingOf, timeText, visible } from './parts.js';

/** @typedef {import('../api.js').Proposal} Proposal */

const LABELS_KIND = 'pq.labels';

/** The sentence for each code of docs/reference/causes.md. @param {import('../api.js').Cause} cause */
export function causeText({ code, field, rule, model, members = [], limit }) {
  const byRule = rule === undefined ? 'a rule' : `the rule “${rule}”`;
  const byModel = model === undefined ? 'a model' : `the model ${model}`;
  const named = field === undefined ? 'a field' : `the field “${field}”`;
  const room = limit?.room === undefined ? 'too little room' : `room for only ${limit.room}`;
  const resets = limit?.resets === undefined ? '' : `, and resets at ${timeText(limit.resets)} UTC`;
  const text = {
    VETO: limit ? `the limit “${rule}” has ${room}${resets}` : `${byRule} forbids it`,
    RULE_REJECTS: `${byRule} rejects it`,
    COMPETING: `undecided records use up the room of ${byRule}, so send it again`,
    RULE_ASKS: rule ? `${byRule} asks for a person` : 'a reviewer here has rejected it before, so a person must decide',
    RULE_FAILED: `${byRule} could not be computed`,
    SCHEMA: "it does not fit this member's schema",
    FIELD_UNUSABLE: `${byModel} cannot use ${named}`,
    GAP: `it lacks ${named}, which ${byModel} needs`,
    MODEL_UNSURE: `${byModel} is unsure`,
    MODEL_REJECTS: `${byModel} finds it too risky`,
    MODEL_FAILED: `${byModel} failed, was late, or has drifted`,
    UNJUDGED: 'nothing objects to it, but no model or rule approves it',
    OUTVOTED: `this member did not object, but ${listed(members) || 'others'} did not approve it`,
    TIMEOUT: 'the network did not decide in time',
    REVIEW_REJECTS: 'a review has rejected it',
    KEY_TAKEN: 'another record has its key',
    INVALID: 'the application could not read or execute it',
  }[code];
  return `${visible(capitalised(text ?? code))}.`;
}

/** Only an id with a yes has the letter of an approval. @param {Proposal} proposal @returns {[letter: string, words: string, why: unknown]} */
function endingOf(proposal) {
  const { kind, decision = '', reason = '', accepted, act, copyOf, review, commit, summary } = proposal;
  const voted = `${capitalised(/** @type {Record<string, string>} */ (REASONS)[reason] ?? reason)}.`;
  const newId = html`Act on it under <a href="#/decisions/${copyOf}">its new id</a>, and only there.`;
  if (kind === RULING_KIND) return ['E', accepted ? 'Ruling' : 'Attempt at a ruling', voted];
  if (kind === LABELS_KIND && accepted) return ['E', 'Published labels', voted];
  if (summary?.waiting && !accepted) {
    const { id, approvedBy } = summary.waiting;
    const how = html`If you agree, give the id <code>${id}</code> to <code>pq committee approve</code>.`;
    return [
      'E',
      '… Awaits approvals',
      html`This node has seen the approval of ${visible(listed(approvedBy)) || 'nobody'} so far. ${how}`,
    ];
  }
  if (summary?.hasPassed && !accepted) return ['C', '⇄ Passed at another try', 'This try had too few approvals.'];
  if (copyOf !== undefined && review?.state === 'RULED')
    return [
      'C',
      '⇄ Approved under a new id',
      html`${rulingOf(proposal) === 'REJECT' ? 'A second try' : 'A review'} has approved this record. ${newId}`,
    ];
  if (copyOf !== undefined) return ['C', '⇄ Copy', 'The same record is approved under another id.'];
  if (review?.state === 'OPEN') return ['E', '… In review', voted];
  if (review?.state === 'QUEUE_FULL') return ['E', '– Queue full', voted];
  if (review?.state === 'RULED' && act === 'YES')
    return ['A', '✓ Approved in review', 'A ruling has approved it, and no model.'];
  if (rulingOf(proposal) === 'REJECT') return ['R', '✕ Rejected in review', `${voted} A review has answered it since.`];
  if (decision === 'APPROVED' && !accepted) return ['C', '⇄ Not carried out', voted];
  const letter = /** @type {keyof typeof DECISIONS} */ (decision[0]);
  const isLapsed = reason === 'TIMEOUT' && commit === undefined;
  return [letter, DECISIONS[letter].join(' '), isLapsed ? 'It expired before the network had ordered it.' : voted];
}

/** `why` tells of the members' decision, and `cause` of this member's view. @param {Proposal} proposal */
export function stateOf(proposal) {
  const [letter, words, why] = endingOf(proposal);
  const { act, kind, copyOf, review } = proposal;
  // The record of a copy has its yes.
  const cause = proposal.cause && copyOf === undefined && causeText(proposal.cause);
  const tag = html`<span class="tag v-${letter}" title="${cause}">${words}</span>`;
  const isMoved = copyOf !== undefined && review?.state === 'RULED';
  const acts = isMoved ? 'Only under the new id' : { YES: 'Yes', NO: 'No', NOT_YET: 'Not yet' }[act];
  return { tag, why, cause, act: kind === RULING_KIND ? '–' : acts };
}

/**
 * Adds what a list or an answer leaves out: the cause, the summary of a proposal that is no record, and the member that sent a record
 * which a review has approved under a new id. With `follows`, that id takes the place of the old one. Details that fail stay out.
 * @param {Proposal[]} proposals @returns {Promise<Proposal[]>}
 */
export async function withDetails(proposals, follows = true) {
  /** @param {string | false | undefined} id @returns {Promise<Proposal | undefined>} */
  const find = async (id) =>
    id ? (proposals.find((each) => each.id === id) ?? ask('Get', { id, votes: true }).catch(() => {})) : undefined;
  const ids = proposals.filter(({ act, cause }) => act !== 'YES' && cause === undefined).map(({ id }) => id);
  const others = proposals.filter(({ kind }) => kind === undefined).map(({ id }) => id);
  /** @type {{ results?: { id?: string, proposal?: Proposal }[] }} */
  const { results = [] } = ids.length === 0 ? {} : await ask('GetMany', { ids }).catch(() => ({}));
  const summaries = others.length === 0 ? {} : await fromNode(`v1/summaries?ids=${others}`).then(jsonOf, () => ({}));
  const detailed = proposals.map(async (proposal) => {
    const last = (await find(follows && proposal.review?.state === 'RULED' && proposal.copyOf)) ?? proposal;
    const { proposer } = (await find(last.accepted && last.review?.case)) ?? last;
    const cause = last.cause ?? results.find(({ id }) => id === last.id)?.proposal?.cause;
    return { ...last, ...(proposer && { proposer }), ...(cause && { cause }), summary: summaries[last.id] };
  });
  return Promise.all(detailed);
}

/** For each of some answers, the newest first: true if a newer one is about the same record. @param {Pick<Proposal, 'id' | 'review'>[]} answers */
export function replacedIn(answers) {
  const seen = new Set();
  return answers.map(({ id, review }) => {
    const isSeen = [id, review?.case, review?.ruling].some((name) => name !== undefined && seen.has(name));
    for (const name of [id, review?.case, review?.earlier]) seen.add(name);
    return isSeen;
  });
}
