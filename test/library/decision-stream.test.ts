import { createServer } from 'node:http';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HttpNode, SILENCE_MS } from '../../src/client/http-node.ts';
import { PqError } from '../../src/errors.ts';
import { followNodes } from '../../src/library/decision-stream.ts';
import { cursorText } from '../../src/protocol/cursor.ts';

const decision = (id, commit, position = 0) => ({
  type: 'decision',
  outcome: { id, commit, cursor: cursorText({ commit, position }) },
});

/** A node that sends these events, and then fails with a code. */
const source = (code, ...events) =>
  vi.fn(async function* () {
    yield* events;
    throw new PqError(code, 'The test has ended this stream.');
  });

async function idsFrom(sources, count) {
  const ids = [];
  for await (const { id } of followNodes(sources, { after: '0' })) if (ids.push(id) === count) break;
  return ids;
}

afterEach(() => void vi.useRealTimers());

describe('a stream of decisions', () => {
  it('gives up a node that stays silent, but not one whose reader is slow', async () => {
    const server = createServer((_, response) => void response.writeHead(200).write(': hello\n\n'));
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close().closeAllConnections());
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    const chunks = new HttpNode(`http://127.0.0.1:${server.address().port}`, undefined).events({});
    await chunks.next();
    await vi.advanceTimersByTimeAsync(2 * SILENCE_MS);
    const failed = vi.fn();
    const next = chunks.next().catch(failed);
    await vi.advanceTimersByTimeAsync(SILENCE_MS - 1);
    expect(failed).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(1);
    await next;
    expect(failed.mock.calls).toMatchObject([[{ code: 'API_UNREACHABLE' }]]);
  });

  it.each([
    ['has no quorum', [{ type: 'heartbeat' }, { type: 'heartbeat', problem: 'NODE_NO_QUORUM' }, decision('x', 2)]],
    ['goes back', [decision('x', 1)]],
    ['repeats a decision under a later position', [decision('a', 1, 1)]],
    ['moves the cursor with a heartbeat', [{ type: 'heartbeat', cursor: cursorText({ commit: 9, position: 0 }) }]],
  ])('continues at the next node after one that %s', async (_, events) => {
    const next = source('API_UNREACHABLE', decision('b', 2));
    expect(await idsFrom([source('API_UNREACHABLE', decision('a', 1), ...events), next], 2)).toEqual(['a', 'b']);
    expect(next.mock.calls).toEqual([[cursorText({ commit: 1, position: 0 })]]);
  });

  it('gives no decision twice after a node has gone back to an earlier commit', async () => {
    const back = source('API_UNREACHABLE', decision('a', 2), decision('x', 1));
    const again = source('API_UNREACHABLE', decision('a', 2, 1));
    expect(await idsFrom([back, again, source('API_UNREACHABLE', decision('b', 3))], 2)).toEqual(['a', 'b']);
  });

  it('throws CURSOR_PRUNED only when no node has the decisions', async () => {
    const pruned = source('CURSOR_PRUNED');
    expect(await idsFrom([pruned, source('API_UNREACHABLE', decision('a', 1))], 1)).toEqual(['a']);
    await expect(idsFrom([pruned, pruned], 1)).rejects.toMatchObject({ code: 'CURSOR_PRUNED' });
  });
});
