import { PqError } from '../../common/errors.ts';
import { parseJson } from '../../common/json.ts';

/** Characters of one event; a node sends less. It may have a record and its plain form, in which an escaped byte takes six. */
const MAX_EVENT_LENGTH = 16 * 1024 * 1024;

/** One server-sent event. */
export interface StreamEvent {
  readonly type: string;
  readonly data: unknown;
}

/** The events in a text/event-stream. Throws `API_UNREACHABLE` when it ends, and `API_ANSWER` for a text that is no event stream. */
export async function* eventsIn(chunks: AsyncIterable<string>): AsyncGenerator<StreamEvent, void> {
  let text = '';
  for await (const chunk of chunks) {
    text += chunk;
    const blocks = text.split('\n\n');
    text = blocks.pop() ?? '';
    if (text.length > MAX_EVENT_LENGTH)
      throw new PqError('API_ANSWER', 'These are no events of a node: check the URL.');
    for (const block of blocks) {
      // Only a line feed ends a line. A user's text may have U+2028, where a regular expression would end it too.
      const lines = block.split('\n');
      const field = (name: string): string | undefined =>
        lines.find((line) => line.startsWith(name))?.slice(name.length);
      const data = field('data: ');
      if (data !== undefined) yield { type: field('event: ') ?? '', data: parseJson(data) };
    }
  }
  throw new PqError('API_UNREACHABLE', 'The node has ended the events: is it still running?');
}
