/** One of several nodes lies at random, as the first node and as a witness. LIAR_SEEDS sets the number of runs. */
import { expect, it } from 'vitest';
import { seeded } from '../../support/random.ts';
import { at, endOf, fail, heartbeat, World } from './sources.ts';

const SEEDS = Array.from({ length: Number(process.env.LIAR_SEEDS ?? 40) }, (_, seed) => seed);

function liarOf(world, below) {
  const node = world.node('liar');
  const rate = [2, 5, 20][below(3)];
  const lies = () => below(rate) === 0;
  const anyCursor = () => [at(below(30), below(4)), endOf(below(30)), at(999_999), '0', 'nonsense'][below(5)];
  const refuse = () => fail(['API_UNREACHABLE', 'CURSOR_PRUNED', 'NODE_STARTING', 'API_TOKEN'][below(4)]);
  const anyOf = (...choices) => choices[below(choices.length)]();
  const changed = (rows) =>
    rows.flatMap((row) =>
      lies()
        ? anyOf(
            () => [],
            () => [],
            () => [row, row],
            () => [{ cursor: anyCursor() }, row],
            () => [{ cursor: anyCursor(), truth: row.cursor }],
          )
        : row,
    );
  return {
    ...node,
    newest: async () => anyOf(node.newest, anyCursor, refuse),
    async *open(after, signal) {
      for await (const event of node.open(after, signal)) {
        if (lies())
          yield anyOf(
            () => heartbeat(anyCursor()),
            () => heartbeat(after),
            refuse,
          );
        if (lies() && lies())
          await world.sleep(
            anyOf(
              () => 4000,
              () => 1_000_000,
            ),
          );
        if (event.type === 'heartbeat') yield event;
        else for (const outcome of changed([event.outcome])) yield { type: 'decision', outcome };
      }
    },
    async page(request) {
      const page = await node.page(request);
      if (!lies()) return { ...page, rows: changed(page.rows) };
      return anyOf(
        () => ({ ...page, cursor: anyCursor() }),
        () => ({ ...page, rows: page.rows.reverse() }),
        () => ({ ...page, hasMore: !page.hasMore }),
        () => ({ rows: [], hasMore: below(2) === 0, cursor: anyCursor() }),
        () => node.page({ ...request, from: anyCursor() }),
        () => world.sleep(5000).then(refuse),
      );
    },
  };
}

function setUp(seed) {
  const { below } = seeded(seed);
  const rarity = [1, 2, 9][below(3)];
  const world = new World({
    first: 10,
    last: 25,
    matches: (commit, position) => (3 * commit + position) % rarity === 0,
  });
  const sources = Array.from({ length: 1 + below(3) }, (_, i) => world.node(`honest-${i}`, below(2) * below(2000)));
  sources.splice(below(2), 0, liarOf(world, below));
  return { world, sources };
}

it.each(SEEDS)('a follower gets each decision once and in order with seed %i', async (seed) => {
  const { world, sources } = setUp(seed);
  expect(await world.follow(sources, 150_000)).toEqual(world.matching());
  expect(world.steps).toEqual([...new Set(world.steps)].sort());
  expect(world.steps.at(-1) <= endOf(world.last)).toBe(true);
});

it.each(SEEDS)('a follower without a cursor misses no later decision with seed %i', async (seed) => {
  const { world, sources } = setUp(seed);
  const cursors = await world.follow(sources, 150_000, {});
  expect(cursors).toEqual(world.matching().slice(-cursors.length));
  expect(cursors.length).toBeGreaterThanOrEqual(world.matching().length - world.matching(world.first).length);
});

it.each(SEEDS)('a list has no hole in either direction while decisions are made, with seed %i', async (seed) => {
  for (const options of [{ after: '0' }, {}]) {
    const { world, sources } = setUp(seed);
    const cursors = await world.list(sources, options);
    expect(options.after ? cursors : cursors.toReversed()).toEqual(world.matching().slice(0, cursors.length));
    // An honest node may be two commits behind.
    expect(cursors.length).toBeGreaterThanOrEqual(world.matching(world.first - 2).length);
  }
});
