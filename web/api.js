// @ts-check
// Calls the API of the node that served the page.
import { parseJson } from './json.js';

/**
 * `Proposal` of the API's schema as JSON, which leaves out empty fields.
 * @typedef {object} Proposal
 * @property {string} id
 * @property {'PENDING' | 'DECIDED' | 'FINAL'} state
 * @property {'YES' | 'NO' | 'NOT_YET'} act
 * @property {boolean} accepted
 * @property {string} [decision]
 * @property {string} [reason]
 * @property {number} [recordConfidence]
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
 */

/** @typedef {{ kind: string, fields: { path: string, wants: string, categories?: string[] }[] }} Kind */

/** A refusal of the node. */
export class NodeError extends Error {
  /** @param {string} message @param {string | null} refusal The code of the API; null if no node has answered. */
  constructor(message, refusal) {
    super(message);
    this.refusal = refusal;
  }
}

/** The parsed body. `Response.json` can mistake a name that has an escape. @param {Response} response @returns {Promise<any>} */
export async function jsonOf(response) {
  return parseJson(await response.text());
}

/** Fetches a path of the node. Throws a {@link NodeError}. @param {string} url @param {RequestInit} [init] */
export async function fromNode(url, init) {
  const response = await fetch(url, init).catch(() => {
    throw new NodeError('The node does not answer.', null);
  });
  if (response.ok) return response;
  const { message = `The node answered ${response.status}.` } = await jsonOf(response).catch(() => ({}));
  throw new NodeError(message.replace(/^[A-Z_]+: /, ''), response.headers.get('pq-code'));
}

/**
 * Calls a method that changes nothing. The cookie of the page admits only GET requests.
 * @param {string} method @param {object} message @param {AbortSignal | null} [signal]
 */
export async function ask(method, message, signal = null) {
  const query = new URLSearchParams({ connect: 'v1', encoding: 'json', message: JSON.stringify(message) });
  return jsonOf(await fromNode(`pq.v1.Decisions/${method}?${query}`, { signal }));
}

/** The kinds that the node's models judge, with their fields. `*` stands for every kind. @returns {Promise<Kind[]>} */
export async function kindsOfNode() {
  return jsonOf(await fromNode('v1/kinds'));
}
