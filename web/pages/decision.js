// @ts-check
// The page of one decision. It shows an answer of the node only after the browser has held it against its proof.
import { ask, NodeError, patiently, pause, read } from '../api.js';
import { html, put } from '../markup.js';
import { listed, percent, sentence, VERDICTS } from '../words.js';
import { foldedTable, foldedText } from './folded.js';
import { isMasked, modeOf, withoutBox } from './masks.js';
import { keyText, linkTo, one, RULING_KIND, rulingIn, timeText, verdictLetter, visible } from './parts.js';
import { drawReasons } from './reasons.js';
import { drawReview } from './review.js';
import { stateOf, withDetails } from './state.js';

/**
 * The arguments of a section. `proof` is the verifier's result, or the reason why there is none.
 * @typedef {object} Shown
 * @property {import('../api.js').Proposal} answer
 * @property {{ epoch: number, commit: { index: number }, signers: { name: string }[], chainId: string, verified: boolean, unchecked: string[], signedVotes?: { validator: string, late?: true }[], ruling?: { id: string, answer: string, commit: number } } | Error} proof
 * @property {import('../api.js').Proposal} detailed The answer with the page's additions.
 * @property {string[]} late The members that did not vote before it expired.
 * @property {AbortSignal} signal
 * @property {import('./routes.js').Visit['networkNow']} networkNow
 */

/**
 * The sections, in order. Each fills its own element, and may ask the node first. A section that leaves it empty is not shown.
 * @type {{ name: string, title: string, draw: (body: HTMLElement, shown: Shown) => void | Promise<void> }[]}
 */
const SECTIONS = [
  { name: 'review', title: 'Review', draw: drawReview },
  { name: 'record', title: 'Record', draw: drawRecord },
  { name: 'reasons', title: 'Reasons', draw: drawReasons },
  { name: 'votes', title: 'Votes', draw: drawVotes },
  { name: 'proof', title: 'Proof', draw: drawProof },
];
/** Milliseconds between two questions about a proposal that is not final. */
const POLL_MS = 500;
/** A member that approves a rejecting ruling has rejected the record. */
const ON_RULING = { A: 'for this ruling', R: 'against this ruling', '-': 'abstains' };
const BACK = html`<a class="back" href="#/decisions">← All decisions</a>`;

/** @param {import('./routes.js').Visit} visit */
export async function drawDecision(visit) {
  const {
    root,
    parts: [given = ''],
    signal,
    proofs,
    networkNow,
  } = visit;
  const id = given.toLowerCase();
  const said = await finalAnswer(id, visit);
  if (said === undefined) return;
  const unproved = said.decision === 'EXPIRED' && said.commit === undefined;
  // A proposal that no commit holds has no yes and no review, whatever the node says.
  const { review: _, ...expired } = said;
  /** @type {import('../api.js').Proposal} */
  const answer = unproved ? { ...expired, act: 'NO', accepted: false } : said;
  const proof = unproved
    ? new Error('It expired before any commit held it, so there is no proof.')
    : await patiently(signal, () => proofs.verify(id, answer)).catch((/** @type {Error} */ error) => error);
  // Only errors of the verifier have a code.
  if (proof instanceof Error && 'code' in proof) {
    const advice = html`${proof.message} <code>${proof.code}</code>`;
    return put(root, notice('✕ Refused: the answer of this node does not fit its proof', advice));
  }
  const cards = SECTIONS.map(
    ({ name, title }) => html`<section class="card part" data-section="${name}"><h2>${title}</h2><div></div></section>`,
  );
  const [detailed = answer] = await withDetails([answer], false);
  const late = answer.reason === 'TIMEOUT' ? await read(`v1/late?id=${id}`, signal).catch(() => []) : [];
  const shown = { answer, detailed, late, proof, signal, networkNow };
  put(root, html`${headOf(shown)}${cards}`);
  await Promise.all(
    SECTIONS.map(async ({ name, draw }) => {
      const body = one(root, `[data-section="${name}"] > div`);
      try {
        await draw(body, shown);
      } catch (error) {
        put(body, html`<p>${/** @type {Error} */ (error).message}</p>`);
      }
    }),
  );
}

/**
 * Asks until the proposal is final. Undefined if the node does not know it.
 * @param {string} id @param {import('./routes.js').Visit} visit
 * @returns {Promise<import('../api.js').Proposal | undefined>}
 */
async function finalAnswer(id, { root, signal, networkNow }) {
  try {
    for (;;) {
      const answer = await ask('Get', { id, votes: true, proof: true }, signal);
      if (answer.state === 'FINAL') return answer;
      const why = answer.problem && problemText(answer.problem, networkNow());
      put(root, notice('Waiting for the decision…', why || 'The validators are judging it.'));
      await pause(POLL_MS);
    }
  } catch (error) {
    if (!(error instanceof NodeError) || error.refusal !== 'PROPOSAL_UNKNOWN') throw error;
    const asKey = html`<a href="#/decisions?key=${id}">Search for it as a key.</a>`;
    put(root, notice('This id is not known here', html`${error.message} ${asKey}`));
    return undefined;
  }
}

/** @param {string} title @param {unknown} text */
const notice = (title, text) =>
  html`<header class="head" role="status">${BACK}<h1>${title}</h1><p>${text}</p></header>`;

/** The live view learns of a problem a moment later. @param {string} code @param {import('./routes.js').Overview} network */
const problemText = (code, network) => (network.problem === code ? network.status : 'Nothing can be decided now.');

/** Says why a proposal has ended as it has. @param {Shown} shown */
function whyText({ answer, detailed, late }) {
  const { accepted } = answer;
  const ruling = rulingIn(answer);
  if (ruling?.begin !== undefined)
    return html`With this record, the members ${accepted ? 'began' : 'tried to begin'} the reviews of <bdi>${visible(ruling.begin)}</bdi>.`;
  if (ruling?.of !== undefined) {
    const what = ruling.answer === undefined ? 'on' : html`to <b>${ruling.answer}</b>`;
    const text = accepted ? 'The members have ruled' : 'This attempt has ended no case. It proposed a ruling';
    return html`${text} ${what} <a href="#/decisions/${ruling.of}">the record of this case</a>.`;
  }
  return html`${stateOf(detailed).why} ${late.length > 0 && `By this node's word, ${visible(listed(late))} did not vote in time.`}`;
}

/** @param {Shown} shown */
function headOf(shown) {
  const { detailed: answer, proof } = shown;
  const { id, kind, execution = 'OK', winner, copyOf, decideTime, proposer, client, review, recordConfidence } = answer;
  /** @param {string} field */
  const isOpen = (field) => (proof instanceof Error ? field === 'act' : proof.unchecked.includes(field));
  /** @param {string} field @param {unknown} value */
  const marked = (field, value) => value && html`${value}${isOpen(field) && ' (not checked)'}`;
  // A key that no proof shows must not name the page.
  const key = isOpen('key') ? undefined : answer.key;
  const plainKey = isOpen('plainKey') ? undefined : answer.plainKey;
  const isJudged = kind !== RULING_KIND && !(answer.accepted && review?.state === 'RULED');
  const { tag, cause, act } = stateOf(answer);
  const title = kind === RULING_KIND || key === undefined ? `Proposal ${id.slice(0, 12)}…` : keyText(plainKey ?? key);
  const facts = [
    ['Act on it', kind !== RULING_KIND && marked('act', html`<b>${act}</b>`)],
    ['Confidence in this record', isJudged && recordConfidence !== undefined && percent(recordConfidence)],
    ['Kind', marked('kind', kind)],
    ['Key at other members', plainKey && key],
    ['Decided', decideTime && `${timeText(decideTime)} UTC`],
    ['Proposer', proposer],
    ['Client', client],
    ['Not carried out', execution !== 'OK' && execution],
    ['Cause', marked('cause', cause && html`${cause} <code>${answer.cause?.code}</code>`)],
    ['Approved under the id', marked('copyOf', copyOf && linkTo(copyOf))],
    ['Key held by', marked('winner', copyOf === undefined && winner && linkTo(winner))],
    ['Id', html`<span class="id">${id}</span>`],
  ].filter(([, value]) => value);
  return html`<header class="head">${BACK}
    <h1><bdi>${title}</bdi> ${tag}</h1>
    <p>${whyText(shown)} <b>${checkText(answer, proof)}</b></p>
    <dl class="facts">${facts.map(([name, value]) => html`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl></header>`;
}

/** Verified means that proofs show the id, the kind, the key, the result and whether to act. @param {import('../api.js').Proposal} answer @param {Shown['proof']} proof */
function checkText({ act }, proof) {
  if (proof instanceof Error) return 'This is only the word of the node.';
  if (proof.verified) return '✓ Verified by your browser.';
  const names = ['kind', 'key', 'plainKey'].filter((field) => proof.unchecked.includes(field));
  if (names.length > 0) return `Not verified: no proof shows its ${names.join(' and ')}.`;
  return act === 'NOT_YET'
    ? 'Not verified: it has no last answer yet.'
    : 'Not verified: no proof shows whether to act.';
}

/** @param {HTMLElement} body @param {Shown} shown */
function drawRecord(body, { detailed: { record, plain, kind, summary } }) {
  if (summary) return put(body, html`<p><bdi>${visible(sentence(summary.text))}</bdi> (not checked)</p>`);
  if (record === undefined) {
    const text = kind
      ? 'This node has deleted the content of the record.'
      : 'This node has no record for this proposal.';
    return put(body, html`<p>${text}</p>`);
  }
  if (isMasked(record)) return put(body, maskedFields(record, plain?.record));
  const rows = fieldsIn(record.data, '').map(
    ([path, value]) => html`<tr><th><bdi>${visible(path)}</bdi></th><td>${foldedText(visible(value))}</td></tr>`,
  );
  put(body, rows.length === 0 ? html`<p>The record has no fields.</p>` : foldedTable(rows));
}

/** @param {import('./masks.js').ShownRecord} record @param {import('./masks.js').ShownRecord | undefined} plain */
function maskedFields(record, plain) {
  const sent = new Map(fieldsIn(withoutBox(record).data, ''));
  const rows = (plain === undefined ? [...sent] : fieldsIn(plain.data, '')).map(
    ([path, value]) => html`<tr><th><bdi>${visible(path)}</bdi></th>
      <td>${foldedText(visible(value))} <span class="tag v-E">${modeOf(sent.get(path))}</span></td></tr>`,
  );
  const rest = html`<tr><th>other fields</th><td><span class="tag v-E">hidden</span></td></tr>`;
  const note =
    plain === undefined
      ? 'Only the member that has masked this record can read all of it.'
      : 'Your member has masked this record. The marks say how the other members get each field.';
  return html`${foldedTable(plain === undefined ? [...rows, rest] : rows)}<p>${note}</p>`;
}

/** The values of a record by path. They stay JSON, because the text "5" is not the number 5. @param {object} data @param {string} prefix @returns {[string, string][]} */
function fieldsIn(data, prefix) {
  return Object.entries(data).flatMap(([name, value]) => {
    const path = prefix + (name.includes('.') ? JSON.stringify(name) : name);
    const isGroup =
      typeof value === 'object' && value !== null && !Array.isArray(value) && Object.keys(value).length > 0;
    return isGroup ? fieldsIn(value, `${path}.`) : [[path, JSON.stringify(value)]];
  });
}

/** @param {HTMLElement} body @param {Shown} shown */
function drawVotes(body, { answer, proof, late }) {
  const { votes = [], accepted, review } = answer;
  if (accepted && review?.case !== undefined)
    return put(
      body,
      html`<p>The validators followed the ruling. The votes of the models are in ${linkTo(review.case)}</p>`,
    );
  const signed = proof instanceof Error ? [] : (proof.signedVotes ?? []);
  const rows = votes.map(({ validator, model, verdict, confidence = 0 }) => {
    if (signed.some((vote) => vote.late && vote.validator === validator))
      return html`<tr><th>${validator}</th><td colspan="2">The node shows a vote from after the decision.</td></tr>`;
    const letter = verdictLetter(verdict);
    if (rulingIn(answer) !== undefined) return html`<tr><th>${validator}</th><td>${ON_RULING[letter]}</td></tr>`;
    const sure = letter !== '-' && confidence > 0 && `, ${percent(confidence)} sure`;
    return html`<tr><th>${validator}</th><td><b class="v-${letter}">${VERDICTS[letter].join(' ')}</b>${sure}${late.includes(validator) && html` <span class="tag v-E">late</span>`}</td>
      <td class="id">${model && `models ${model.slice(0, 8)}`}</td></tr>`;
  });
  const table = html`<table class="pairs">${rows}</table><p>Votes that came after the decision are not counted.</p>`;
  put(body, rows.length === 0 ? html`<p>No vote was counted.</p>` : table);
}

/** @param {HTMLElement} body @param {Shown} shown */
function drawProof(body, { answer, proof, signal }) {
  const file = `${answer.id}.json`;
  const url = URL.createObjectURL(new Blob([`${JSON.stringify(answer)}\n`], { type: 'application/json' }));
  signal.addEventListener('abort', () => URL.revokeObjectURL(url));
  const download =
    answer.proof !== undefined &&
    html`<div class="actions"><a class="primary" href="${url}" download="${file}">Download proof</a></div>
    <p>Check the file anywhere, with your own genesis document: <code>pq verify FILE --genesis genesis.json</code></p>
    ${answer.plain && html`<p><b>The file has the hidden values.</b> Remove <code>plain</code> and <code>plainKey</code> before you give it to another member.</p>`}`;
  if (proof instanceof Error) return put(body, html`<p><b>Not checked.</b> ${proof.message}</p>${download}`);
  const { commit, signers, chainId, unchecked } = proof;
  const certified =
    answer.confidence !== undefined &&
    html`<p>Certified confidence: ${Math.round(1000 * answer.confidence) / 10} %. <code>pq verify</code> prints this figure. When a quorum decides, it is a mean over all records of the block.</p>`;
  const words = unchecked
    .filter((field) => field !== 'cursor')
    .map((field) => field.replace('votes.', "each vote's ").replace('review.', "the review's "))
    .map((field) => field.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`));
  put(
    body,
    html`<p><b>${proof.verified && '✓ '}Your browser has checked the decision${answer.record && ', the record'} and the time.</b></p>
    <p>Commit ${commit.index} is signed by ${signers.map(({ name }) => name).join(', ')}, in the network ${chainId.slice(0, 8)}…
    ${words.length > 0 && `The proof does not cover: ${words.join(', ')}.`}</p>${certified}${download}`,
  );
}
