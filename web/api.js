// @ts-check
// Calls the API of the node that served the page.
import { parseJson } from './json.js';
import { byId, html, put } from './markup.js';

/** Milliseconds until a question is repeated that the node could not answer. */
const RETRY_MS = 1000;
/** Refusals that end by themselves, or end the session. Null stands for no answer. */
const PASSING = [null, 'NODE_STARTING', 'NODE_STOPPED', 'NODE_BUSY', 'API_TOKEN'];
export const NO_ANSWER = 'The node does not answer.';

/** The number of questions that wait for the node. */
let waiting = 0;

/**
 * `Proposal` of the API's schema as JSON, which leaves out empty fields.
 * @typedef {object} Proposal
 * @property {string} id
 * @property {'PENDING' | 'DECIDED' | 'FINAL'} state
 * @property {'YES' | 'NO' | 'NOT_YET'} act
 * @property {boolean} accepted
 * @property {string} [decision]
 * @property {string} [reason]
 * @property {number} [confidence]
 * @property {number} [recordConfidence]
 * @property {Cause} [cause]
 * @property {{ text: string, waiting?: { id: string, approvedBy: string[] }, hasPassed?: true }} [summary] The page adds it.
 * @property {string} [execution]
 * @property {string} [winner]
 * @property {string} [copyOf]
 * @property {string} [problem]
 * @property {string} [commit]
 * @property {string} [kind]
 * @property {string} [key]
 * @property {string} [decideTime]
 * @property {string} [cursor]
 * @property {string} [proposer]
 * @property {string} [client]
 * @property {string} [proof]
 * @property {Review} [review]
 * @property {{ answer?: string }} [evidence]
 * @property {{ kind: string, key?: string, data: object }} [record]
 * @property {string} [plainKey]
 * @property {{ record: { kind: string, key?: string, data: object } }} [plain]
 * @property {{ validator: string, model?: string, verdict: string, confidence?: number }[]} [votes]
 */

/**
 * `Review` of the API's schema as JSON.
 * @typedef {object} Review
 * @property {'OPEN' | 'RULED' | 'CLOSED' | 'QUEUE_FULL'} state
 * @property {string} [answer]
 * @property {string} [case]
 * @property {string} [deadline]
 * @property {string} [retryTime]
 * @property {string} [ruleTime]
 * @property {string} [cause]
 * @property {string} [earlier]
 * @property {string} [ruling]
 */

/** @typedef {{ code: string, field?: string, rule?: string, model?: string, members?: string[], limit?: { room?: number, resets?: string } }} Cause */
/** @typedef {{ path: string, wants: string, categories?: string[], isBoolean?: boolean }} Field */
/** @typedef {{ kind: string, fields: Field[], rules?: Field[] }} Kind */

/** A refusal of the node. */
export class NodeError extends Error {
  /** @param {string} message @param {string | null} refusal The code of the API; null if no node has answered. */
  constructor(message, refusal) {
    super(message);
    this.refusal = refusal;
  }
}

/** @returns {never} */
function lost() {
  throw new NodeError(NO_ANSWER, null);
}

/** @param {number} ms */
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** The parsed body. `Response.json` can mistake a name that has an escape. @param {Response} response @returns {Promise<any>} */
export async function jsonOf(response) {
  return parseJson(await response.text().catch(lost));
}

/** Fetches a path of the node. Throws a {@link NodeError}. @param {string} url @param {RequestInit} [init] */
export async function fromNode(url, init) {
  const response = await fetch(url, init).catch(lost);
  if (response.ok) return response;
  const { message = `The node answered ${response.status}.` } = await jsonOf(response).catch(() => ({}));
  throw new NodeError(
    message.replace(/^[A-Z_]+: /, ''),
    response.headers.get('pq-code') ?? (response.status < 500 ? '' : null),
  );
}

/**
 * Calls `/v1/session`. `status` is 0 if nobody answers. `hasSession`: the node knows the cookie, even if its token has ended.
 * `client` is empty for a token without a name.
 * @param {RequestInit} [init]
 */
export async function askSession(init) {
  const response = await fetch('v1/session', { cache: 'no-store', ...init }).catch(() => undefined);
  const { message = '' } = (await (response && jsonOf(response).catch(() => undefined))) ?? {};
  return {
    status: response?.status ?? 0,
    code: response?.headers.get('pq-code'),
    message: String(message).replace(/^[A-Z_]+: /, ''),
    hasSession: response?.headers.has('pq-signed-in') === true,
    client: response?.headers.get('pq-client') ?? '',
  };
}

/**
 * Repeats a question until the node can answer it, and says so above the page. Throws other errors, and after `signal` has aborted.
 * @template T @param {AbortSignal} signal @param {() => Promise<T>} question @returns {Promise<T>}
 */
export async function patiently(signal, question) {
  const notice = byId('trouble');
  let hasFailed = false;
  try {
    for (;;) {
      try {
        return await question();
      } catch (error) {
        signal.throwIfAborted();
        if (!(error instanceof NodeError) || !PASSING.includes(error.refusal)) throw error;
        if (!hasFailed) waiting += 1;
        hasFailed = true;
        const cause = error.refusal === 'NODE_BUSY' ? 'The node is busy.' : NO_ANSWER;
        put(notice, html`${cause} What you see may be old. The page goes on by itself.`);
        await pause(RETRY_MS);
      }
    }
  } finally {
    if (hasFailed) waiting -= 1;
    if (waiting === 0) put(notice, html``);
  }
}

/**
 * Calls a method that changes nothing. The cookie of the page admits only GET requests. With `signal`, it asks {@link patiently}.
 * @param {string} method @param {object} message @param {AbortSignal | null} [signal]
 */
export async function ask(method, message, signal = null) {
  const query = new URLSearchParams({ connect: 'v1', encoding: 'json', message: JSON.stringify(message) });
  const question = () => fromNode(`pq.v1.Decisions/${method}?${query}`, { signal }).then(jsonOf);
  return signal === null ? question() : patiently(signal, question);
}

/** Reads the JSON of a path, {@link patiently}. @param {string} url @param {AbortSignal} signal */
export const read = (url, signal) => patiently(signal, () => fromNode(url, { signal }).then(jsonOf));

/** The kinds that the node's models judge, with their fields. `*` stands for every kind. @type {(signal: AbortSignal) => Promise<Kind[]>} */
export const kindsOfNode = (signal) => read('v1/kinds', signal);
