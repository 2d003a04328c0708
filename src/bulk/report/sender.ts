/** Sends labels to a node, and repeats them while the node cannot answer. A repeated label changes nothing, so that is safe. */

import { setTimeout as sleep } from 'node:timers/promises';
import type { HttpNode } from '../../client/http/http-node.ts';
import { sendInParts } from '../../client/http/proxy-answers.ts';
import { isRetried } from '../../common/codes.ts';
import { isPqError, PqError } from '../../common/errors.ts';

/** Milliseconds that a call may take, and between two tries. */
const CALL_MS = 60_000;
const PAUSE_MS = 500;

/** `ReportManyResponse.Result` of the API's schema in its JSON form, which leaves out empty values. */
export interface JsonResult {
  readonly change?: 'NEW' | 'SAME' | 'CORRECTED';
  readonly models?: readonly string[];
  readonly published?: readonly string[];
  readonly publishedWrong?: boolean;
  readonly taughtAgain?: boolean;
  readonly lacksConsent?: boolean;
  readonly otherMember?: boolean;
  readonly code?: string;
  readonly message?: string;
}

interface JsonLabel {
  readonly id?: string;
  readonly kind: string | undefined;
  readonly key?: string;
  readonly label: string;
}

interface JsonAnswer {
  readonly results?: readonly JsonResult[];
  readonly kinds?: readonly string[];
  readonly forestKinds?: readonly string[];
}

export interface SenderOptions {
  readonly publish: boolean;
  readonly sample: boolean;
  /** False if a key must lead to a record of the node's own member. */
  readonly anyMember: boolean;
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

  /** Call it first. Returns the kinds that the node's models are made for, and those with forests. Throws the node's errors. */
  async begin(): Promise<Required<Pick<JsonAnswer, 'kinds' | 'forestKinds'>>> {
    const { kinds = [], forestKinds = [] } = await this.#node.call<JsonAnswer>('ReportMany', {}, 0);
    return { kinds, forestKinds };
  }

  /** One result for each label. Throws the node's errors, and the reason of the signal. */
  async send(labels: readonly JsonLabel[]): Promise<JsonResult[]> {
    const { patienceMs, signal, onWait } = this.#options;
    const results: JsonResult[] = [];
    let open = [...labels.keys()];
    for (let endMs = performance.now() + patienceMs; ; await sleep(PAUSE_MS)) {
      signal.throwIfAborted();
      let answers: readonly JsonResult[];
      try {
        answers = await this.#call(open.map((place) => labels[place]!));
      } catch (error) {
        if (!isPqError(error) || !isRetried(error.code, 'label') || performance.now() > endMs) throw error;
        onWait(error.code, error.message);
        continue;
      }
      for (const [i, place] of open.entries()) {
        const change = results[place]?.change ?? answers[i]!.change;
        results[place] = { ...answers[i], ...(change && { change }) };
      }
      const left = open.filter((place) => isRetried(results[place]!.code ?? '', 'label'));
      if (left.length < open.length) endMs = performance.now() + patienceMs;
      if (performance.now() > endMs) this.#waitsForLabels = false;
      if (left.length === 0 || !this.#waitsForLabels) return results;
      open = left;
      onWait(results[left[0]!]!.code!, results[left[0]!]!.message ?? '');
    }
  }

  async #call(labels: readonly JsonLabel[]): Promise<readonly JsonResult[]> {
    const { publish, sample, anyMember, signal } = this.#options;
    const all: JsonResult[] = [];
    await sendInParts(labels, async (part) => {
      const request = { labels: part, publish, sample, anyMember };
      const { results = [] } = await this.#node.call<JsonAnswer>('ReportMany', request, CALL_MS, signal);
      if (results.length !== part.length)
        throw new PqError('API_ANSWER', `${this.#node.url} has not answered each label: check the address.`);
      all.push(...results);
    });
    return all;
  }
}
