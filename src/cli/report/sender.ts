/** Sends labels to a node, and repeats them while the node cannot answer. A repeated label changes nothing, so that is safe. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { HttpNode } from '../../client/http-node.ts';
import { isPqError, PqError } from '../../errors.ts';

/** Milliseconds that a call may take, and between two tries. */
const CALL_MS = 60_000;
const PAUSE_MS = 500;
/** Codes that say nothing about a label, and may pass. */
const PASSING =
  /^(?:NODE_(?:STARTING|BUSY|STOPPED|NO_QUORUM)|RATE_LIMITED|MEMPOOL_FULL|API_UNREACHABLE|STORE_BEHIND|SIGNER_BUSY|REPORT_PENDING)$/;

/** `ReportManyResponse.Result` of the API's schema in its JSON form, which leaves out empty values. */
export interface JsonResult {
  readonly change?: 'NEW' | 'SAME' | 'CORRECTED';
  readonly models?: readonly string[];
  readonly published?: readonly string[];
  readonly publishedWrong?: boolean;
  readonly code?: string;
  readonly message?: string;
}

interface JsonAnswer {
  readonly results?: readonly JsonResult[];
  readonly kinds?: readonly string[];
}

export interface SenderOptions {
  readonly publish: boolean;
  readonly sample: boolean;
  /** How long to repeat labels while none of them gets an answer. */
  readonly patienceMs: number;
  readonly signal: AbortSignal;
  /** Called with the reason for each pause. */
  readonly onWait: (code: string, message: string) => void;
}

export class LabelSender {
  readonly #node: HttpNode;
  readonly #options: SenderOptions;
  /** False once the patience has run out for single labels. The run then goes on without waiting for others. */
  #waitsForLabels = true;

  constructor(node: HttpNode, options: SenderOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** The kinds that the node's models are made for. Throws `REPORT_OLD_NODE`, and the node's errors. */
  async kinds(): Promise<readonly string[]> {
    try {
      return (await this.#node.call<JsonAnswer>('ReportMany', {}, 0)).kinds ?? [];
    } catch (error) {
      if (!isPqError(error, 'API_PATH')) throw error;
      const message = `${this.#node.url} takes no files of labels, and nothing was sent: check the URL, or upgrade this node. Until then, pq report ID LABEL works.`;
      throw new PqError('REPORT_OLD_NODE', message, {}, error);
    }
  }

  /** One result for each label. Throws the node's errors, and the reason of the signal. */
  async send(labels: readonly object[]): Promise<JsonResult[]> {
    const { publish, sample, patienceMs, signal, onWait } = this.#options;
    const results: JsonResult[] = [];
    let open = [...labels.keys()];
    for (let endMs = performance.now() + patienceMs; ; await sleep(PAUSE_MS)) {
      signal.throwIfAborted();
      const request = { labels: open.map((place) => labels[place]), publish, sample };
      let answer: JsonAnswer;
      try {
        answer = await this.#node.call<JsonAnswer>('ReportMany', request, CALL_MS, signal);
      } catch (error) {
        if (!isPqError(error) || !PASSING.test(error.code) || performance.now() > endMs) throw error;
        onWait(error.code, error.message);
        continue;
      }
      if (answer.results?.length !== open.length)
        throw new PqError('API_ANSWER', `${this.#node.url} has not answered each label: check the address.`);
      for (const [i, place] of open.entries()) {
        const change = results[place]?.change ?? answer.results[i]!.change;
        results[place] = { ...answer.results[i], ...(change && { change }) };
      }
      const left = open.filter((place) => PASSING.test(results[place]!.code ?? ''));
      if (left.length < open.length) endMs = performance.now() + patienceMs;
      if (performance.now() > endMs) this.#waitsForLabels = false;
      if (left.length === 0 || !this.#waitsForLabels) return results;
      open = left;
      onWait(results[left[0]!]!.code!, results[left[0]!]!.message ?? '');
    }
  }
}
