/** Asks a node which windows it has. */

import type { HttpNode } from '../../client/http/http-node.ts';
import { UsageError } from '../../common/errors.ts';
import type { WindowSet } from '../../records/windows/window-set.ts';

/** `method`: a request without a kind gives the node's sets. Throws `WINDOWS_NONE`, `USAGE_KIND`, and the node's errors. */
export async function setOfNode(
  node: HttpNode,
  method: 'ShowWindows' | 'ImportWindows',
  kind: string | undefined,
): Promise<WindowSet> {
  const { sets = [] } = await node.call<{ readonly sets?: readonly WindowSet[] }>(method, {}, 0);
  const fitting = sets.filter((set) => kind === undefined || set.kind === kind);
  if (fitting.length === 1) return fitting[0]!;
  if (sets.length === 0)
    throw new UsageError('WINDOWS_NONE', `${node.url} has no windows: name a file in its setting windows.`);
  throw new UsageError(
    'USAGE_KIND',
    `This node has windows for ${sets.map((set) => set.kind).join(', ')}: choose with --kind.`,
  );
}
