import { shellWord } from '../../common/format.ts';
import { TOPICS } from '../help/topics.ts';

const { PQ_CALLED_AS, npm_command } = process.env;

/** How the user has called this program. Outside of a project, `npx pq` would download another author's package. */
export const PQ = PQ_CALLED_AS ? shellWord(PQ_CALLED_AS) : npm_command === undefined ? 'pq' : 'npx pq';

/** Writes the commands in a text as the user calls them: `pq status` may become `./pq status`. */
export function asCalled(text: string): string {
  return text.replace(/(?<=^|[ (`])(?<!npx )pq(?= ([\w/]+))/g, (pq, name) => (Object.hasOwn(TOPICS, name) ? PQ : pq));
}
