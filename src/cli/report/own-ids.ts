/** A node of release 0.2.0 gives a label to any member's record under its key. So the command finds the member's own record, and sends its id. */
import type { HttpNode } from '../../client/http/http-node.ts';
import { isPqError, PqError } from '../../errors.ts';
import { parseJson } from '../../json.ts';
import { willNotTell } from '../propose/readings.ts';

const MAX_VIEW_LENGTH = 16 * 1024 * 1024;
/** Codes of `Get` that are about one key. */
const ABOUT_KEY = /^(?:PROPOSAL_UNKNOWN|KEY_TAKEN|RECORD_.*|KIND_.*)$/;

interface JsonDecision {
  readonly id: string;
  readonly state?: string;
  readonly proposer?: string;
  readonly review?: { readonly case?: string };
}

interface JsonView {
  readonly self?: number | null;
  readonly validators?: readonly { readonly name: string }[];
}

/** The node's name in the committee, which only its page shows. Throws `REPORT_OLD_NODE`, and the node's errors. */
export async function memberNameOf(node: HttpNode, signal: AbortSignal): Promise<string> {
  let text = '';
  try {
    for await (const chunk of node.events({}, signal, '/v1/view')) {
      text += chunk;
      if (text.length > MAX_VIEW_LENGTH || /^data: .*\n/m.test(text)) break;
    }
  } catch (error) {
    if (!willNotTell(error)) throw error;
  }
  const { self, validators } = parseJson(/^data: (.*)\n/m.exec(text)?.[1] ?? '{}') as JsonView;
  const name = validators?.[self ?? -1]?.name;
  if (name !== undefined) return name;
  const message = `${node.url} could give a label to another member's record with the same key, so nothing was sent. Upgrade this node, give --id COLUMN, or use a client that also has the role read. If no two members use the same keys, give --any-member.`;
  throw new PqError('REPORT_OLD_NODE', message);
}

/** The id of the member's record under a key, or the reason why there is none. Throws the node's own problems. */
export async function ownIdOf(
  node: HttpNode,
  member: string,
  name: { readonly kind: string | undefined; readonly key: string },
  signal: AbortSignal,
): Promise<string | PqError> {
  const get = (request: object): Promise<JsonDecision> => node.call('Get', request, 0, signal);
  // After a ruling, any validator may propose a record again. The first proposal names its case.
  const isOwn = async (each: JsonDecision): Promise<boolean> =>
    (each.review?.case ? await get({ id: each.review.case }) : each).proposer === member;
  try {
    const found = await get(name);
    if (found.state === 'PENDING' || (await isOwn(found))) return found.id;
    const { proposals = [] } = await node.call<{ proposals?: JsonDecision[] }>(
      'List',
      { ...name, proposer: member },
      0,
      signal,
    );
    for (const each of proposals) if (await isOwn(each)) return each.id;
    return new PqError(
      'REPORT_OTHER_MEMBER',
      `${member} has not proposed the record under this key, so it gets no label.`,
    );
  } catch (error) {
    if (isPqError(error) && ABOUT_KEY.test(error.code)) return error;
    throw error;
  }
}
