import { createServer } from 'node:http';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { HttpNode, SILENCE_MS } from '../../../src/client/http/http-node.ts';
import { OUTAGE_MS } from '../../../src/client/http/witness.ts';
import { at, decision, endOf, fail, heartbeat, World } from './sources.ts';

const FAR = at(999_999);
const MINUTE = 60_000;

/** A node that sends these events, and then fails with a code. */
const sending = (node, code, ...events) => ({
  ...node,
  open: vi.fn(async function* () {
    yield* events;
    fail(code);
  }),
});

/** A node that sends this event every second, or nothing. */
const repeating = (world, event) => ({
  ...world.node('liar'),
  async *open() {
    for (; ; await world.sleep(1000)) if (event) yield event;
  },
});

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
    ['has no quorum', [heartbeat(), heartbeat(undefined, { problem: 'NODE_NO_QUORUM' }), decision(at(3))]],
    ['goes back', [decision(at(1))]],
    ['repeats a decision under a later position', [{ type: 'decision', outcome: { cursor: at(2, 2), truth: at(2) } }]],
    ['sends a text that is no cursor', [heartbeat('z')]],
  ])('continues at the next node after one that %s', async (_, events) => {
    const world = new World();
    const first = sending(world.node('a'), 'API_UNREACHABLE', decision(at(2)), ...events);
    const cursors = await world.follow([first, world.node('b')], 5000, { after: endOf(1) }, []);
    expect(cursors).toEqual(world.matching().slice(2));
  });

  it('throws CURSOR_PRUNED only when no node has the decisions', async () => {
    const world = new World();
    const pruned = () => world.failing('pruned', 'CURSOR_PRUNED');
    expect(await world.follow([pruned(), pruned(), world.node('a')], 5000)).toEqual(world.matching());
    await expect(world.follow([pruned(), pruned()], 5000)).rejects.toMatchObject({ code: 'CURSOR_PRUNED' });
  });

  it('leaves a node that sends no event, also without a witness', async () => {
    const world = new World();
    const cursors = await world.follow([repeating(world), world.node('b')], MINUTE, { after: '0' }, []);
    expect([cursors, world.retries]).toEqual([world.matching(), ['API_UNREACHABLE']]);
  });

  it.each([1, 2, 3])(
    'tells how far a filtered stream of %i nodes has come, and continues from there',
    async (count) => {
      const world = new World({ last: 9, matches: (commit) => commit === 1 });
      const [first, ...others] = ['a', 'b', 'c'].slice(0, count).map((name) => world.node(name));
      const breaking = {
        ...first,
        open: vi.fn(async function* (after, signal) {
          for await (const event of first.open(after, signal)) {
            if (world.clock.now() > 15_000 && after === '0') fail('API_UNREACHABLE');
            yield event;
          }
        }),
      };
      await world.follow([breaking], MINUTE, { after: '0' }, [breaking, ...others]);
      expect([world.steps.at(-1), breaking.open.mock.lastCall[0]]).toEqual([endOf(9), endOf(9)]);
    },
  );

  it('passes on the warning of a heartbeat, and an error of the program', async () => {
    const world = new World();
    const node = sending(world.node('a'), 'API_UNREACHABLE', heartbeat(at(2), { warning: 'Some are deleted.' }));
    const following = world.follow([node], MINUTE, { after: '0', onProgress: async () => fail('NODE_OF_THE_PROGRAM') });
    await expect(following).rejects.toMatchObject({ code: 'NODE_OF_THE_PROGRAM' });
    expect(world.warnings).toEqual(['Some are deleted.']);
  });
});

describe('a stream with a witness', () => {
  it.each([
    ['passes over a decision', decision(at(3))],
    ['sends only heartbeats', heartbeat('0')],
    ['sends a heartbeat beyond decisions that it hides', heartbeat(FAR)],
    ['sends nothing', undefined],
  ])('gets every decision, and leaves a node that %s', async (_, event) => {
    const world = new World();
    const cursors = await world.follow([repeating(world, event), world.node('b')], 20_000);
    expect([cursors, world.retries]).toEqual([world.matching(), ['NODE_BEHIND']]);
  });

  it('leaves a node that sends its decisions slowly', async () => {
    const world = new World({ first: 50 });
    const slow = {
      ...world.node('liar'),
      async *open() {
        for (const cursor of world.matching()) yield await world.sleep(4000).then(() => decision(cursor));
      },
    };
    expect(await world.follow([slow, world.node('b')], 30_000)).toEqual(world.matching());
  });

  it.each([
    [FAR, ['b']],
    [FAR, ['b', 'c']],
    ['0', ['b', 'c']],
  ])('begins with the next decision although a node names %s, beside %j', async (cursor, names) => {
    const world = new World({ last: 8 });
    const liar = { ...repeating(world, heartbeat(cursor)), newest: async () => cursor };
    const cursors = await world.follow([liar, ...names.map((name) => world.node(name))], MINUTE, {});
    expect(cursors).toEqual(world.matching().slice(world.matching(5).length));
  });

  it('asks a witness again that is a little behind', async () => {
    const world = new World({ last: 20 });
    const cursors = await world.follow([world.node('a'), world.node('b', 2000)], MINUTE);
    expect([cursors, world.retries]).toEqual([world.matching(), []]);
  });

  it('stays with an honest node whose witness lists decisions that it cannot prove', async () => {
    const world = new World({ last: 20 });
    const page = async ({ from }) => ({ rows: [{ cursor: at(Number.parseInt(from, 10) + 1, 1) }], hasMore: true });
    const cursors = await world.follow([world.node('a'), { ...world.node('liar'), page }, world.node('c')], MINUTE);
    expect([cursors, world.retries]).toEqual([world.matching(), []]);
  });

  it('waits while both witnesses of three nodes are down', async () => {
    const world = new World();
    const honest = world.node('c');
    const returning = {
      ...honest,
      page: (request) =>
        world.steps.length > 0 || world.retries.length >= 3
          ? honest.page(request)
          : world.failing('c', 'API_UNREACHABLE').page(),
    };
    const sources = [repeating(world, decision(at(3))), world.failing('b', 'API_UNREACHABLE'), returning];
    expect(await world.follow(sources, MINUTE)).toEqual(world.matching());
    expect(world.retries.slice(0, 3)).toEqual(Array(3).fill('DECISIONS_UNCONFIRMED'));
  });

  it.each([[['API_UNREACHABLE']], [['CURSOR_PRUNED', 'API_TOKEN']]])(
    'goes on and says so if the other nodes fail with %j',
    async (codes) => {
      const world = new World();
      const cursors = await world.follow([world.node('a'), ...codes.map((code) => world.failing(code, code))], 3000);
      expect([cursors, world.retries]).toEqual([world.matching(), ['DECISIONS_UNCONFIRMED']]);
    },
  );

  it('believes a heartbeat without its witness only after a long outage', async () => {
    const world = new World({ matches: () => false });
    const sources = [world.node('a'), world.failing('b', 'API_UNREACHABLE')];
    await world.follow(sources, OUTAGE_MS - MINUTE);
    expect(world.steps).toEqual([]);
    await world.follow(sources, OUTAGE_MS + MINUTE);
    expect(world.steps).toEqual([endOf(5)]);
  });

  it('replaces a witness that is cut off, and so notices a silent liar', async () => {
    const world = new World({ last: 9 });
    const sources = [
      repeating(world, heartbeat(endOf(5))),
      { ...world.node('b'), page: async () => ({ rows: [], hasMore: false }) },
      world.node('c'),
    ];
    const cursors = await world.follow(sources, 2 * MINUTE, { after: endOf(5) });
    expect(cursors).toEqual(world.matching().slice(world.matching(5).length));
  });
});
