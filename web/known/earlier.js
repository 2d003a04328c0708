// @ts-check
// The view of a reader with a scope begins when it connects. Its earlier decisions come from the node's archive.
import { ask } from '../api.js';
import { verdictLetter } from '../pages/parts.js';

const MAX_EARLIER = 20;

/**
 * Sets `network.earlier`, the newest first. It stays undefined if the node does not answer.
 * @param {{ names: string[], earlier?: object[] }} network @param {() => void} onLoaded
 */
export async function loadEarlier(network, onLoaded) {
  /** @type {{ proposals?: import('../api.js').Proposal[] } | undefined} */
  const page = await ask('List', { pageSize: MAX_EARLIER, votes: true }).catch(() => undefined);
  if (page === undefined) return;
  network.earlier = (page.proposals ?? []).map(({ id, kind = 'proposal', decision, reason, commit, votes = [] }) => ({
    id,
    summary: `${kind} ${id.slice(0, 8)}`,
    decision: { decision: decision?.[0], reason, index: Number(commit) },
    votes: network.names.map((name) => {
      const vote = votes.find(({ validator }) => validator === name);
      return vote && { verdict: verdictLetter(vote.verdict) };
    }),
  }));
  onLoaded();
}
