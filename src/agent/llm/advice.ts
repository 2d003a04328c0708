/**
 * Advice for a server that refuses a request, or gives no answer. An advice changes only one field, even if further steps must
 * follow. An advice that weakens the judge comes last, and says so.
 */
import type { ModelServer } from '../model-server.ts';
import type { Endpoint } from './endpoint.ts';

type Body = NonNullable<Endpoint['body']>;
/** `sent`: the fields of the request. */
type Asked = Endpoint & { readonly sent: Body };

const TOKENS_FOR_A_WORD = 16;
const TOKENS_FOR_THOUGHTS = 2000;
/** Azure gives no more alternative tokens than this. */
const FEW_ALTERNATIVES = 5;
const TOO_LONG = /context.(?:length|size|window)|prompt is too long/i;
const UPPER_BOUND = /(?:less than or equal to|at most|between \d{1,9} and|<=) (\d{1,9})/;
/** A field with its value, in a refusal that quotes the request as JSON or as Python does. */
const QUOTED_FIELD =
  /\b\w{1,40}\\{0,3}["']: ?(?:[\d{]|true|false|\\{0,3}["'](?:none|minimal|low|medium|high)\\{0,3}["'])/gi;
export const MORE_TOKENS = 'Raise the limit of tokens in "body", or choose a model that thinks less';
const WITHOUT_SCORE = '. This weakens the judge: a written answer has no score, so even a hesitant "no" approves';
const BY_CHANCE = '. Without "temperature", the verdict is left to chance, so a sender can try until a record passes';

/** Continues the error for a status other than 2xx. */
export function adviceOnRefusal(server: ModelServer, asked: Asked, status: number, refusal: string): string {
  if (status >= 429) return '';
  // A quoted request names every field, and its record may name any.
  const text = refusal.replace(/<record>.*<\/record>|<record>.*/s, '').replace(QUOTED_FIELD, '');
  const tokens = limitOf(asked.sent) > TOKENS_FOR_A_WORD ? 'the limit of tokens in "body" or ' : '';
  if (TOO_LONG.test(text)) return `. Give the server a larger context, or lower ${tokens}"maxCharacters"`;
  const advice = fieldAdvice(asked, text);
  if (advice !== undefined) return `. ${advice}`;
  if (status === 401 || status === 403 || /api.key/i.test(text)) return `. ${server.keyAdvice(' and "keyHeader"')}`;
  if (status === 404 || (status >= 300 && status < 400)) return '. Check "url" and "model"';
  return /system.role|roles must alternate/i.test(text) ? '. Choose a model that takes the role "system"' : '';
}

/** If a refusal names several fields, the change that costs least comes first. */
function fieldAdvice({ answer = 'logprobs', body = {}, sent }: Asked, text: string): string | undefined {
  const words = new Set(text.toLowerCase().split(/\W/));
  const names = (field: string): boolean => sent[field] != null && words.has(field);
  const bound = Number(UPPER_BOUND.exec(text)?.[1]);
  if (/top_p must be 1/.test(text) && body.top_p !== 1) return writeAdvice(body, { top_p: 1 });
  if (words.has('max_tokens') || words.has('max_completion_tokens')) {
    const limit = bound || Math.max(limitOf(sent), TOKENS_FOR_A_WORD);
    const wanted = withLimit(words.has('max_completion_tokens') ? { max_completion_tokens: limit } : sent, limit);
    return isWritten(sent, wanted) ? 'Change the limit of tokens in "body"' : writeAdvice(body, wanted);
  }
  if (names('top_p')) return writeAdvice(body, { top_p: null });
  const fewer = bound || (names('logprobs') ? Number.NaN : FEW_ALTERNATIVES);
  if (names('top_logprobs') && Number(sent.top_logprobs) > fewer) return writeAdvice(body, { top_logprobs: fewer });
  // OpenAI's models take these fields only while they do not think. A null means that the server has refused this switch.
  const mayStopThinking = body.reasoning_effort !== null && body.reasoning_effort !== 'none';
  if (mayStopThinking && ['logprobs', 'top_logprobs', 'temperature'].some(names))
    return writeAdvice(body, { reasoning_effort: 'none' });
  const needless = Object.keys(noThoughtsFor(body)).find(names);
  if (needless !== undefined) return writeAdvice(body, { [needless]: null });
  if (names('logprobs') || names('top_logprobs')) {
    if (answer !== 'logprobs') return writeAdvice(body, noLogprobsFor(body));
    return writeAdvice(body, noLogprobsFor(body), 'text') + WITHOUT_SCORE;
  }
  const mustThink = sent.reasoning_effort === 'none' && /thinking|reasoning/i.test(text);
  if (!names('temperature')) return mustThink ? writeAdvice(body, { reasoning_effort: null }) : undefined;
  const isZero = sent.temperature === 0;
  return writeAdvice(body, { temperature: isZero ? null : 0 }) + (isZero ? BY_CHANCE : '');
}

const isWritten = (body: Body, wanted: Body): boolean =>
  Object.entries(wanted).every(([field, value]) => JSON.stringify(body[field]) === JSON.stringify(value));

const limitOf = (body: Body): number => Number(body.max_completion_tokens ?? body.max_tokens) || 0;

const withLimit = (body: Body, limit: number): Body =>
  body.max_completion_tokens == null ? { max_tokens: limit } : { max_tokens: null, max_completion_tokens: limit };

const noLogprobsFor = (body: Body): Body =>
  Object.fromEntries(['logprobs', 'top_logprobs'].flatMap((field) => (body[field] == null ? [] : [[field, null]])));

/** Ollama reads the first field, and llama.cpp and vLLM read the second. */
function noThoughtsFor(body: Body): Body {
  const template = { ...(body.chat_template_kwargs as object), enable_thinking: false };
  return { reasoning_effort: 'none', chat_template_kwargs: template };
}

/** Turns thinking off. Undefined if the model's file tries that already. A null stays, because the server may have refused that field. */
export function noThoughtsAdvice({ body = {} }: Endpoint): string | undefined {
  const wanted = Object.fromEntries(Object.entries(noThoughtsFor(body)).filter(([field]) => body[field] !== null));
  return isWritten(body, wanted) ? undefined : writeAdvice(body, wanted);
}

/** A request that needs no log-probabilities, and leaves room for thoughts. Undefined if the model's file asks for it already. */
export function plainRequestAdvice({ answer, body = {} }: Endpoint): string | undefined {
  const wanted = { ...withLimit(body, Math.max(TOKENS_FOR_THOUGHTS, limitOf(body))), ...noLogprobsFor(body) };
  if (answer !== 'text') return writeAdvice(body, wanted, 'text') + WITHOUT_SCORE;
  return limitOf(body) < TOKENS_FOR_THOUGHTS ? writeAdvice(body, wanted) : undefined;
}

function writeAdvice(body: Body, wanted: Body, answer?: Endpoint['answer']): string {
  const others = Object.keys(body).some((field) => !(field in wanted)) ? ', and keep the other fields of "body"' : '';
  const fields = JSON.stringify(wanted) === '{}' ? [] : [`"body": ${JSON.stringify(wanted)}`];
  if (answer !== undefined) fields.unshift(`"answer": "${answer}"`);
  return `Write ${fields.join(', ')} into the model's file${others}`;
}
