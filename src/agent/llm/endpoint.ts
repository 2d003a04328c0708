/** One call to an OpenAI-compatible `/chat/completions`: the request, and the reading of its answer. */
import { PqError } from '../../errors.ts';
import { parseUserJson } from '../../json.ts';
import { ModelServer } from '../model-server.ts';
import { type Choice, probabilityOfYes, writtenYes } from './answer.ts';
import { type Message, mayBeCut } from './prompt.ts';

/** An OpenAI-compatible endpoint. */
export interface Endpoint {
  /** Address without `/chat/completions`, such as `http://127.0.0.1:8080/v1`. It may have a query, such as `?api-version=…`. */
  readonly url: string;
  /** The name that the endpoint knows the model by. */
  readonly model: string;
  /** Name of the environment variable with the key, if the endpoint wants one. It begins with `PQ_LLM_KEY`. */
  readonly keyVariable?: string | undefined;
  /** The header that carries the bare key, such as `api-key`. Default: `Authorization: Bearer KEY`. */
  readonly keyHeader?: string | undefined;
  /** Fields that are merged into each request. Null removes a field: `{ "max_tokens": null, "max_completion_tokens": 16 }`. */
  readonly body?: Readonly<Record<string, unknown>> | undefined;
  /** Where the answer is read: in the log-probabilities of the first token (default), or in the text, for services that give none. */
  readonly answer?: 'logprobs' | 'text' | undefined;
  /** The names under which the endpoint answered during the calibration. An answer under another name does not count. */
  readonly answeredBy?: readonly string[] | undefined;
}

/** Largest answer in bytes. A valid answer has few tokens, so it is much shorter. */
const MAX_ANSWER_BYTES = 256 * 1024;
/** The fields of a request by the way its answer is read. Twenty alternative tokens are the most that endpoints give. */
const ASKED = {
  logprobs: { max_tokens: 1, temperature: 0, logprobs: true, top_logprobs: 20 },
  text: { max_tokens: 16, temperature: 0 },
} as const;

/** Gets the name in an answer, in place of the comparison with `answeredBy`. */
export type OnName = (name: unknown) => void;

interface Call {
  readonly signal: AbortSignal;
  /** The number of earlier attempts. */
  readonly attempt: number;
  readonly onName?: OnName | undefined;
}

/**
 * Asks once, and returns P(yes). Throws `Retry` if another attempt may succeed, `MODEL_ENDPOINT`, `MODEL_NO_ANSWER`, and the signal's reason
 * when it is aborted.
 */
export async function askYesOrNo(
  endpoint: Endpoint,
  messages: readonly Message[],
  { signal, attempt, onName }: Call,
): Promise<number> {
  const server = new ModelServer(endpoint, 'The language model');
  const { model, answer = 'logprobs', answeredBy } = endpoint;
  const fields = Object.entries({ model, messages, ...ASKED[answer], ...endpoint.body });
  const text = await server.call({
    path: (given) => given.replace(/(?:\/chat\/completions)?\/*$/, '/chat/completions'),
    body: Object.fromEntries(fields.filter(([, value]) => value !== null)),
    maxBytes: MAX_ANSWER_BYTES,
    signal,
    attempt,
    explain: (status, refusal) => `: ${server.quoted(refusal)}${adviceOn(server, status, refusal)}`,
  });
  const { choices, usage, model: name } = completionOf(text);
  const choice = choices?.[0];
  if (typeof choice !== 'object' || choice === null)
    throw server.error(`gave an answer without "choices": ${server.quoted(text)}`);
  if (onName !== undefined) onName(name);
  else if (answeredBy?.some((each) => each === name) === false) throw otherModel(server, name);
  if (mayBeCut(messages, usage?.prompt_tokens)) {
    const message =
      'The server may have cut the question off this long record. It needs a larger context, and must report "usage".';
    throw new PqError('MODEL_NO_ANSWER', message);
  }
  const p = answer === 'text' ? writtenYes(choice) : probabilityOfYes(choice);
  if (p !== null) return p;
  throw server.error('gave no log-probabilities: if it has none, write "answer": "text" into the model\'s file');
}

function otherModel(server: ModelServer, name: unknown): PqError {
  const now = typeof name === 'string' ? `as "${server.quoted(name)}"` : 'without a name';
  return server.error(`now answers ${now}, and is not the model that was calibrated: run pq model calibrate again`);
}

interface Completion {
  readonly model?: unknown;
  readonly choices?: readonly (Choice | null)[];
  readonly usage?: { readonly prompt_tokens?: unknown } | null;
}

function completionOf(text: string): Completion {
  try {
    return (parseUserJson(text) as Completion | null) ?? {};
  } catch {
    return {};
  }
}

function adviceOn(server: ModelServer, status: number, text: string): string {
  if (status === 401 || status === 403) return `. ${server.keyAdvice(' and "keyHeader"')}`;
  if (status === 404 || (status >= 300 && status < 400)) return '. Check "url" and "model"';
  if (status >= 429) return '';
  if (text.includes('max_completion_tokens'))
    return '. Write "body": {"max_tokens": null, "max_completion_tokens": 16} into the model\'s file';
  return /logprobs|temperature|max_tokens/.test(text) ? '. Change or remove this field with "body"' : '';
}
