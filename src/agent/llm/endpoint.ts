/** One call to an OpenAI-compatible `/chat/completions`: the request, and which of its failures are worth a retry. */
import { unescape as percentDecoded } from 'node:querystring';
import { PqError } from '../../errors.ts';
import { parseUserJson } from '../../json.ts';
import { errorText } from '../../records/budget.ts';
import { Retry } from '../call-queue.ts';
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
}

/** Largest answer in bytes. A valid answer has few tokens, so it is much shorter. */
const MAX_ANSWER_BYTES = 256 * 1024;
/** The fields of a request by the way its answer is read. Twenty alternative tokens are the most that endpoints give. */
const ASKED = {
  logprobs: { max_tokens: 1, temperature: 0, logprobs: true, top_logprobs: 20 },
  text: { max_tokens: 16, temperature: 0 },
} as const;
/** Characters of a refusal that an error quotes. */
const QUOTED_CHARACTERS = 300;
/** Too many requests, unavailable, overloaded. These mean load, so they are retried while there is time. */
const BUSY_STATUSES = [429, 503, 529];
/** A proxy also answers this when its server is down. */
const UNAVAILABLE = 503;
/** Retries after a lost connection or an error of the server. */
const MAX_RETRIES = 2;
/** Milliseconds before the first retry, if the server names no time. The pause doubles with each retry. */
const FIRST_PAUSE_MS = 100;
/** The longest pause that a server can ask for, milliseconds. */
const MAX_PAUSE_MS = 60_000;

/**
 * Asks once, and returns P(yes). `attempt`: the number of earlier attempts. Throws {@link Retry} if another attempt may succeed,
 * `MODEL_ENDPOINT`, `MODEL_NO_ANSWER`, and the signal's reason when it is aborted.
 */
export async function askYesOrNo(
  endpoint: Endpoint,
  messages: readonly Message[],
  { signal, attempt }: { readonly signal: AbortSignal; readonly attempt: number },
): Promise<number> {
  const backoffMs = FIRST_PAUSE_MS * 2 ** attempt * (0.75 + Math.random() / 2);
  const { response, text } = await post(endpoint, messages, signal).catch((error: unknown) => {
    signal.throwIfAborted();
    if (error instanceof PqError) throw error;
    const reason = withoutSecrets(endpoint, errorText((error as Error).cause ?? error) || errorText(error));
    const lost = refusal(
      endpoint,
      `cannot be reached (${reason}): start it, or correct "url". A proxy in HTTPS_PROXY is used only with NODE_USE_ENV_PROXY=1`,
    );
    throw attempt < MAX_RETRIES ? new Retry(lost, backoffMs, 'fault') : lost;
  });
  if (response.ok) return read(endpoint, messages, text);
  const { status, headers } = response;
  const error = refusal(endpoint, `answered ${status}: ${quoted(endpoint, text)}${adviceOn(endpoint, status, text)}`);
  // OpenAI also answers 429 when an account has no credit left. Waiting does not help then.
  const isBusy = BUSY_STATUSES.includes(status) && !text.includes('insufficient_quota');
  const mayPass = (status >= 500 || status === 408 || status === 409) && attempt < MAX_RETRIES;
  const reason = status === UNAVAILABLE ? 'unavailable' : 'load';
  throw isBusy || mayPass ? new Retry(error, retryAfterMs(headers) ?? backoffMs, isBusy ? reason : 'fault') : error;
}

async function post(
  endpoint: Endpoint,
  messages: readonly Message[],
  signal: AbortSignal,
): Promise<{ readonly response: Response; readonly text: string }> {
  const { model, answer = 'logprobs' } = endpoint;
  const url = new URL(endpoint.url);
  const headers = new Headers({ 'content-type': 'application/json' });
  // `fetch` refuses an address with a user or a password.
  if (url.username !== '' || url.password !== '') {
    const user = percentDecoded(`${url.username}:${url.password}`);
    headers.set('authorization', `Basic ${Buffer.from(user).toString('base64')}`);
    [url.username, url.password] = ['', ''];
  }
  const [key, keyHeader = 'authorization'] = [keyOf(endpoint), endpoint.keyHeader?.toLowerCase()];
  if (key !== '') headers.set(keyHeader, keyHeader === 'authorization' ? `Bearer ${key}` : key);
  url.pathname = url.pathname.replace(/(?:\/chat\/completions)?\/*$/, '/chat/completions');
  const fields = Object.entries({ model, messages, ...ASKED[answer], ...endpoint.body });
  const body = JSON.stringify(Object.fromEntries(fields.filter(([, value]) => value !== null)));
  // A redirection is not followed, because it would take the record and the key elsewhere.
  const response = await fetch(url, { method: 'POST', headers, body, signal, redirect: 'manual' });
  return { response, text: await readAnswer(response, endpoint) };
}

/** Limits the size of the answer, so that an endless one cannot fill the validator's memory. */
async function readAnswer(response: Response, endpoint: Endpoint): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of response.body ?? []) {
    bytes += chunk.length;
    if (bytes > MAX_ANSWER_BYTES) throw refusal(endpoint, `answers with more than ${MAX_ANSWER_BYTES} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function read(endpoint: Endpoint, messages: readonly Message[], text: string): number {
  const { choices, usage } = completionOf(text);
  const choice = choices?.[0];
  if (typeof choice !== 'object' || choice === null)
    throw refusal(endpoint, `gave an answer without "choices": ${quoted(endpoint, text)}`);
  if (mayBeCut(messages, usage?.prompt_tokens)) {
    const message =
      'The server may have cut the question off this long record. It needs a larger context, and must report "usage".';
    throw new PqError('MODEL_NO_ANSWER', message);
  }
  const p = endpoint.answer === 'text' ? writtenYes(choice) : probabilityOfYes(choice);
  if (p !== null) return p;
  throw refusal(endpoint, 'gave no log-probabilities: if it has none, write "answer": "text" into the model\'s file');
}

interface Completion {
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

/** The pause that the server asks for, in milliseconds; null if it names none. `Retry-After` has seconds or a date. */
function retryAfterMs(headers: Headers): number | null {
  const [exact, after] = [headers.get('retry-after-ms'), headers.get('retry-after')];
  const named = [Number(exact || undefined), 1000 * Number(after || undefined), Date.parse(after ?? '') - Date.now()];
  const ms = named.find(Number.isFinite);
  return ms === undefined ? null : Math.max(0, Math.min(MAX_PAUSE_MS, ms));
}

function adviceOn(endpoint: Endpoint, status: number, text: string): string {
  const { keyVariable } = endpoint;
  if (status === 401 || status === 403) {
    if (keyVariable === undefined) return '. If it wants a key, name its variable in "keyVariable"';
    return keyOf(endpoint) === '' ? `. Set ${keyVariable}` : `. Check ${keyVariable} and "keyHeader"`;
  }
  if (status === 404 || (status >= 300 && status < 400)) return '. Check "url" and "model"';
  if (status >= 429) return '';
  if (text.includes('max_completion_tokens'))
    return '. Write "body": {"max_tokens": null, "max_completion_tokens": 16} into the model\'s file';
  return /logprobs|temperature|max_tokens/.test(text) ? '. Change or remove this field with "body"' : '';
}

function keyOf({ keyVariable }: Endpoint): string {
  return (keyVariable === undefined ? undefined : process.env[keyVariable]?.trim()) ?? '';
}

/** Servers and `fetch` may repeat a key or a password in their errors. */
function withoutSecrets(endpoint: Endpoint, text: string): string {
  const { password, search } = new URL(endpoint.url);
  const secrets = [keyOf(endpoint), password, percentDecoded(password), search.slice(1)];
  return secrets.filter((secret) => secret !== '').reduce((rest, secret) => rest.replaceAll(secret, '…'), text);
}

function quoted(endpoint: Endpoint, text: string): string {
  const line = withoutSecrets(endpoint, text).replace(/[\s\p{C}]+/gu, ' ');
  return line.trim().slice(0, QUOTED_CHARACTERS);
}

/** Names the endpoint without user, password and query, which may be secret. */
function refusal(endpoint: Endpoint, what: string): PqError {
  const { origin, pathname } = new URL(endpoint.url);
  const url = origin + pathname;
  return new PqError('MODEL_ENDPOINT', `The language model at ${url} ${what}.`, { url });
}
