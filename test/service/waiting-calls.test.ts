import { describe, expect, it } from 'vitest';
import { MAX_WAITING } from '../../src/client/limits.ts';
import type { DecisionAnswer } from '../../src/client/messages.ts';
import { wallClock } from '../../src/node/clock.ts';
import type { Follower } from '../../src/node/notifications/followers.ts';
import { NO_DECISIONS } from '../../src/protocol/blocks/decisions.ts';
import type { ProposalId } from '../../src/protocol/types.ts';
import { ANSWERS_PER_TURN, WaitingCalls } from '../../src/service/waiting-calls.ts';

const ID = new Uint8Array(32) as ProposalId;

function waitAtNode(clock = wallClock()) {
  const followers = new Set<Follower>();
  const node = {
    answer: (): DecisionAnswer => ({ state: 'pending' }),
    follow: (_: ProposalId, follower: Follower) => void followers.add(follower),
    followers: {
      followCertificate: (_: number, follower: Follower) => void followers.add(follower),
      drop: (follower: Follower) => void followers.delete(follower),
    },
  };
  return { followers, calls: new WaitingCalls(clock, node) };
}

describe('a call that waits for a decision', () => {
  it('ends with the certificate of the deciding commit, not with an earlier one', async () => {
    const { calls, followers } = waitAtNode();
    let ended = false;
    const waiting = calls.wait(ID, 60_000).then(() => {
      ended = true;
    });
    const [follower] = followers;
    follower!.certified(6);
    follower!.decided(7, NO_DECISIONS);
    follower!.certified(6);
    await new Promise(setImmediate);
    expect(ended).toBe(false);
    follower!.certified(8);
    await waiting;
    expect([calls.size, followers.size]).toEqual([0, 0]);
  });

  it('lets other work run between the answers of one certificate', async () => {
    const turns = [];
    const after = (delayMs, run) => {
      if (delayMs === 0) turns.push(run);
      return () => undefined;
    };
    const { calls, followers } = waitAtNode({ ...wallClock(), after });
    let ended = 0;
    const waiting = Array.from({ length: 6 }, async () => {
      await calls.wait(ID, 60_000, undefined, ANSWERS_PER_TURN / 2);
      ended += 1;
    });
    for (const follower of followers) follower.decided(0, NO_DECISIONS);
    for (const expected of [2, 4, 6]) {
      await new Promise(setImmediate);
      expect(ended).toBe(expected);
      turns.shift()?.();
    }
    await Promise.all(waiting);
  });

  it.each([
    ['the proposal expires in no commit', (follower: Follower) => follower.decided(0, NO_DECISIONS)],
    ['the caller gives up', (_: Follower, abort: AbortController) => abort.abort()],
    ['the node stops', (_: Follower, __: AbortController, calls: WaitingCalls) => calls.stop()],
  ])('ends when %s, and leaves nothing behind', async (_, end) => {
    const { calls, followers } = waitAtNode();
    const abort = new AbortController();
    const waiting = calls.wait(ID, 60_000, abort.signal);
    end([...followers][0]!, abort, calls);
    await waiting;
    expect([calls.size, followers.size]).toEqual([0, 0]);
  });

  it('does not wait when too many wait already', async () => {
    const { calls, followers } = waitAtNode();
    const waiting = Array.from({ length: MAX_WAITING }, () => calls.wait(ID, 60_000));
    expect(calls.isFull).toBe(true);
    await calls.wait(ID, 60_000);
    expect(followers.size).toBe(MAX_WAITING);
    calls.stop();
    await Promise.all(waiting);
  });
});
