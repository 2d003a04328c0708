/** Reads P(yes) from the first choice of a chat completion. */
import { PqError } from '../../errors.ts';

/** The parts of a choice that are read. The server is not trusted to keep these types. */
export interface Choice {
  readonly message?: { readonly content?: unknown; readonly refusal?: unknown } | null;
  readonly logprobs?: { readonly content?: readonly ({ readonly top_logprobs?: unknown } | null)[] | null } | null;
  readonly finish_reason?: unknown;
}

interface Token {
  readonly token: string;
  readonly p: number;
}

/** If yes and no together are less likely than this, the model has not answered. SmolLM2-135M gives them only about 0.4. */
const MIN_ANSWER_PROBABILITY = 0.1;
/** Rounding can make the logarithm of a certain token a little larger than 0. */
const LOGPROB_TOLERANCE = 1e-3;
/** P(yes) for a written yes. A word says nothing about how sure the model is, so only a calibration can give a better value. */
const WRITTEN_YES = 0.95;
/** Characters of an unexpected answer that an error quotes. */
const QUOTED_CHARACTERS = 40;
/** The word must stand alone, because "No doubt, this is fraud" does not mean no. */
const WRITTEN_ANSWER = /^[\s*_"'`]*(yes|no)[ *_"'`]*(?:$|[.,!:;\r\n])/i;

/** P(yes) against P(no) by the likeliest first tokens; null if the choice lists none. Throws `MODEL_NO_ANSWER`. */
export function probabilityOfYes(choice: Choice): number | null {
  requireNoRefusal(choice);
  const tokens = tokensOf(choice);
  if (tokens === null) return null;
  const sumOf = (some: readonly Token[]): number => some.reduce((sum, { p }) => sum + p, 0);
  const pOf = (word: string): number => sumOf(tokens.filter(({ token }) => wordOf(token) === word));
  const [yes, no] = [pOf('yes'), pOf('no')];
  if (yes + no < MIN_ANSWER_PROBABILITY) {
    const likeliest = tokens.reduce((best, token) => (token.p > best.p ? token : best));
    throw noAnswer(`it begins with ${quoted(likeliest.token)}`);
  }
  // A word that is not listed counts with its upper limit: the least likely listed token, or all that the list leaves over.
  const unlisted = Math.max(0, Math.min(1 - sumOf(tokens), ...tokens.map(({ p }) => p)));
  return (yes || unlisted) / ((yes || unlisted) + (no || unlisted));
}

/** P(yes) by the text of the answer, after any thoughts in `<think>`. Throws `MODEL_NO_ANSWER`. */
export function writtenYes(choice: Choice): number {
  requireNoRefusal(choice);
  const { message, finish_reason } = choice;
  const text = typeof message?.content === 'string' ? message.content : '';
  // Some templates put the opening tag into the prompt.
  const said = text.split('</think>').at(-1)!.trim();
  const isCut = finish_reason === 'length';
  // The last word of a text that was cut off may be the start of a sentence.
  const word = WRITTEN_ANSWER.exec(isCut ? `${said}…` : said)?.[1]?.toLowerCase();
  if (word !== undefined) return word === 'yes' ? WRITTEN_YES : 1 - WRITTEN_YES;
  throw noAnswer(`it wrote ${quoted(said)}${isCut ? ', and then reached the limit of tokens' : ''}`);
}

function requireNoRefusal({ message, finish_reason }: Choice): void {
  if (finish_reason === 'content_filter' || finish_reason === 'refusal' || message?.refusal)
    throw new PqError('MODEL_NO_ANSWER', 'The language model refused the record.');
}

/** `Yes`, ` yes`, `▁YES` and `Ġyes` are the same word. */
const wordOf = (token: string): string => token.replace(/^Ġ|[^\p{L}]/gu, '').toLowerCase();

function tokensOf({ logprobs }: Choice): readonly Token[] | null {
  const listed = logprobs?.content?.[0]?.top_logprobs;
  if (!Array.isArray(listed) || listed.length === 0) return null;
  const tokens: Token[] = [];
  for (const entry of listed as readonly ({ token?: unknown; logprob?: unknown } | null)[]) {
    // JSON has no minus infinity, so servers write null for it.
    const logprob = entry?.logprob === null ? Number.NEGATIVE_INFINITY : entry?.logprob;
    if (typeof entry?.token !== 'string' || typeof logprob !== 'number' || logprob > LOGPROB_TOLERANCE) return null;
    tokens.push({ token: entry.token, p: Math.exp(logprob) });
  }
  return tokens;
}

const quoted = (text: string): string => JSON.stringify(text.slice(0, QUOTED_CHARACTERS));

function noAnswer(reason: string): PqError {
  const message = `The language model answered neither yes nor no: ${reason}. If it thinks before it answers, turn that off in "body".`;
  return new PqError('MODEL_NO_ANSWER', message);
}
