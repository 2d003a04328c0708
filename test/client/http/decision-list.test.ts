import { describe, expect, it } from 'vitest';
import { at, World } from './sources.ts';

const FAR = at(999_999);

/** A node that changes each of its pages. */
function changing(world, change) {
  const node = world.node('liar');
  return { ...node, page: async (request) => change(await node.page(request), request) };
}

it('a list waits for a second node that has yet to reach its newest decision', async () => {
  const world = new World({ last: 6 });
  const liar = changing(world, (page, { from }) => ({ rows: from ? [] : page.rows, hasMore: false }));
  const cursors = await world.list([liar, world.node('b', 2000)]);
  expect([cursors, world.warnings]).toEqual([world.matching(5).reverse(), []]);
});

describe.each([
  ['oldest', { after: '0' }, (cursors) => cursors],
  ['newest', {}, (cursors) => cursors.reverse()],
])('a list that begins with the %s decision', (_, options, ordered) => {
  const LIES = [
    ['leaves out the first row of each page', (page) => ({ ...page, rows: page.rows.slice(1) })],
    ['has no decisions', () => ({ rows: [], hasMore: false })],
    ['ends after its first page', (page) => ({ ...page, hasMore: false })],
    ['names a far place for its next page', (page) => ({ ...page, cursor: options.after ? FAR : at(0) })],
    ['repeats its rows', (page) => ({ ...page, rows: [...page.rows, ...page.rows] })],
    ['reverses its rows', (page) => ({ ...page, rows: page.rows.reverse() })],
    ['sends the same empty page for ever', (_, { from }) => ({ rows: [], hasMore: true, cursor: from })],
  ];

  it.each(LIES)('is complete beside a node that %s', async (_, change) => {
    const world = new World();
    const sources = [changing(world, change), world.node('b')];
    expect(await world.list(sources, options)).toEqual(ordered(world.matching()));
    expect(await world.list(sources.reverse(), options)).toEqual(ordered(world.matching()));
  });

  it('is refused from one node that changes the order', async () => {
    const world = new World();
    const liar = changing(world, (page) => ({ ...page, rows: page.rows.reverse() }));
    await expect(world.list([liar], options)).rejects.toMatchObject({ code: 'PROOF_MISMATCH' });
  });

  it('ends although a node sends new empty pages for ever', async () => {
    const world = new World();
    let pages = 0;
    const page = async () => ({ rows: [], hasMore: true, cursor: at(options.after ? ++pages : 999_999 - ++pages, 7) });
    const liar = { ...world.node('liar'), page };
    await expect(world.list([liar], options)).rejects.toMatchObject({ code: 'LIST_ENDLESS' });
    pages = 0;
    expect(await world.list([liar, world.node('b')], options)).toEqual(ordered(world.matching()));
  });

  it('finds a rare decision behind many empty pages without a warning', async () => {
    const world = new World({ first: 200, matches: (commit, position) => commit === 100 && position === 0 });
    expect([await world.list([world.node('a'), world.node('b')], options), world.warnings]).toEqual([[at(100)], []]);
  });

  it('goes on and warns if no second node answers', async () => {
    const world = new World();
    const sources = [world.failing('a', 'API_UNREACHABLE'), world.node('b'), world.failing('c', 'API_UNREACHABLE')];
    expect(await world.list(sources, options)).toEqual(ordered(world.matching()));
    expect(world.warnings.at(-1)).toContain('no second node');
  });

  it('warns if its witness has deleted decisions, which it so cannot confirm', async () => {
    const world = new World();
    await world.list(
      [world.node('a'), changing(world, (page) => ({ ...page, warning: 'Some are deleted.' }))],
      options,
    );
    expect(world.warnings).toContain('liar: Some are deleted.');
  });

  it('throws the refusal of one node when the other stays down', async () => {
    const world = new World();
    const sources = [world.failing('a', 'CURSOR_PRUNED'), world.failing('b', 'API_UNREACHABLE')];
    await expect(world.list(sources, options)).rejects.toMatchObject({ code: 'CURSOR_PRUNED' });
  });
});
