/** The state of a test network for people: a row for each node, whether anything can be decided, and the next command. */

import type { MemberVotes } from '../../client/learning.ts';
import { harmless } from '../../common/format.ts';
import type { MemberStatus } from '../../devnet/testnet-nodes.ts';
import { lineOf, problemsIn } from '../../node/problem.ts';
import type { Terminal } from './terminal.ts';

const HEADER = ['', 'endpoint', 'api', 'state', 'pid', 'round', 'commit', 'certified', 'peers'];

export function printMembers(terminal: Terminal, members: readonly MemberStatus[]): void {
  const rows = members.map((member) => {
    const { node, endpoint, api, pid, status } = member;
    const figures =
      status === null
        ? ['–', '–', '–', '–']
        : [status.round, status.commitIndex, status.certifiedIndex, status.peers.length].map(String);
    return [`node ${node}`, endpoint, String(api), stateText(member), String(pid ?? '–'), ...figures];
  });
  terminal.table(HEADER, rows);
  for (const { node, status } of members) {
    for (const problem of status ? problemsIn(status).map(lineOf) : [])
      terminal.line(harmless(`node ${node}: ${problem}`));
  }
  printVotes(terminal, members);
  const connected = connectedOf(members);
  if (connected === null) terminal.line(terminal.paint('red', 'NO NODE ANSWERS: nothing is decided'));
  else {
    const { stake, total, quorum } = connected;
    const counts = `validators with ${stake} of ${total} stake are up, and decisions need ${quorum}`;
    if (stake >= quorum) return terminal.line(`There is a quorum: ${counts}`);
    terminal.line(terminal.paint('red', `NO QUORUM: ${counts}. Nothing is decided`));
  }
  const paused = members.filter(({ state }) => state === 'paused');
  for (const { node } of paused) terminal.command(`pq testnet resume ${node}`);
  if (members.some(({ state }) => state === 'stopped')) terminal.command('pq testnet start');
}

const VOTES_HEADER = ['votes of', 'with the decision', 'against', 'abstained', 'error on labels'];

/** Prints how the members vote, as counted by the node that has seen the most votes. */
function printVotes(terminal: Terminal, members: readonly MemberStatus[]): void {
  const seen = members.flatMap(({ status }) => (status === null ? [] : [status.memberVotes]));
  const countOf = (votes: readonly MemberVotes[]): number => {
    return votes.reduce((sum, { agreed, disagreed, abstained, labelled }) => {
      return sum + agreed + disagreed + abstained + labelled;
    }, 0);
  };
  const most = seen.reduce((best, votes) => (countOf(votes) > countOf(best) ? votes : best), []);
  if (countOf(most) === 0) return;
  const rows = most.map(({ validator, agreed, disagreed, abstained, brier }) => {
    return [harmless(validator), ...[agreed, disagreed, abstained].map(String), brier?.toFixed(3) ?? '–'];
  });
  terminal.table(VOTES_HEADER, rows);
}

function stateText({ state, status }: MemberStatus): string {
  if (state !== 'running') return state;
  if (status === null) return 'no answer';
  if (status.problem === 'NODE_NO_QUORUM') return 'no quorum';
  if (!status.signing) return 'follows';
  return status.ready ? state : 'not ready';
}

/**
 * The validators that are up and sign, as the nodes of the newest epoch see it. Null if no node answers. A session with a paused node ends only
 * after a while, so paused nodes are left out.
 */
function connectedOf(members: readonly MemberStatus[]): { stake: number; total: number; quorum: number } | null {
  const answers = members.flatMap(({ status }) => (status === null ? [] : [status]));
  const epoch = Math.max(...answers.map((status) => status.epoch));
  const newest = answers.filter((status) => status.epoch === epoch);
  const [first] = newest;
  if (first === undefined) return null;
  const up = new Set(newest.flatMap(({ signers }) => signers));
  for (const { validator, signing } of newest) if (validator !== null && !signing) up.delete(validator);
  const paused = new Set(members.flatMap(({ node, state }) => (state === 'paused' ? [`node-${node}`] : [])));
  const stake = first.members.reduce((sum, { name, stake }, index) => {
    return up.has(index) && !paused.has(name) ? sum + stake : sum;
  }, 0);
  return { stake, total: first.members.reduce((sum, { stake }) => sum + stake, 0), quorum: first.quorum };
}
