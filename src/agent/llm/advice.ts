/**
 * Advice for a server that refuses a request, or gives no answer. A service names only one unwanted field at a time. So the advice is the
 * plainest request, which lacks all fields that usual services refuse, and leaves room for thoughts.
 */
import type { ModelServer } from '../model-server.ts';
import type { Endpoint } from './endpoint.ts';

const TOKENS_FOR_THOUGHTS = 2000;
const TOO_LONG = /context.(?:length|size|window)|prompt is too long/i;
const REFUSED_FIELD = /logprobs|temperature|top_p|max_(?:completion_)?tokens/i;
/** OpenAI's models that think refuse `max_tokens` too. */
const OF_OPENAI = /max_completion_tokens|unsupported.(?:parameter|value)|not allowed to request logprobs/i;

/** Continues the error for a status other than 2xx. */
export function adviceOnRefusal(server: ModelServer, endpoint: Endpoint, status: number, text: string): string {
  if (status >= 429) return '';
  if (TOO_LONG.test(text)) return '. Give the server a larger context, or lower "maxCharacters"';
  if (/top_logprobs/.test(text) && /less than or equal to 5\b/.test(text)) return '. Add "top_logprobs": 5 to "body"';
  if (REFUSED_FIELD.test(text))
    return `. ${plainRequestAdvice(endpoint, text) ?? 'Change or remove this field in "body"'}`;
  if (status === 401 || status === 403 || /api.key/i.test(text)) return `. ${server.keyAdvice(' and "keyHeader"')}`;
  if (status === 404 || (status >= 300 && status < 400)) return '. Check "url" and "model"';
  return /system.role|roles must alternate/i.test(text) ? '. Choose a model that takes the role "system"' : '';
}

/** Undefined if the model's file asks for this request already. `refusal`: the server's text, if it has refused. */
export function plainRequestAdvice({ answer, body = {} }: Endpoint, refusal = ''): string | undefined {
  const isRenamed = OF_OPENAI.test(refusal) || body.max_completion_tokens != null;
  const limit = Math.max(TOKENS_FOR_THOUGHTS, Number(body.max_completion_tokens ?? body.max_tokens) || 0);
  const wanted: Record<string, unknown> = {
    ...(isRenamed ? { max_tokens: null, max_completion_tokens: limit } : { max_tokens: limit }),
    ...(refusal !== '' && { temperature: null }),
    ...(body.top_logprobs != null && { top_logprobs: null }),
  };
  const form = answer === 'guard' ? 'guard' : 'text';
  if (answer === form && Object.keys(wanted).every((field) => body[field] === wanted[field])) return undefined;
  const others = Object.keys(body).some((field) => !(field in wanted)) ? ', and keep the other fields of "body"' : '';
  return `Write "answer": "${form}", "body": ${JSON.stringify(wanted)} into the model's file${others}`;
}
