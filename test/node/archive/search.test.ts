import { beforeAll, describe, expect, it, vi } from 'vitest';
import { toHex } from '../../../src/common/bytes.ts';
import { readState, useNextState, writeNextState } from '../../../src/node/archive/state-file.ts';
import { cursorText, pageTokenOf } from '../../../src/protocol/cursor.ts';
import { DecisionFinder } from '../../../src/service/finder.ts';
import { Archives, COMMIT_MS, idsOf, kernels, type Member, proposalOf } from './archives.ts';

vi.mock('../../../src/client/limits.ts', async (actual) => ({
  ...(await actual()),
  MAX_SCANNED_DECISIONS: 7,
  MAX_PAGE_BYTES: 20_000,
}));

const LAST = 34;
const PRUNED = expect.objectContaining({ code: 'CURSOR_PRUNED' });
const at = (commit, position = 0) => cursorText({ commit, position });
let member: Member;

function finderOf({ reader, archivist }, record = undefined) {
  const outcomeOf = ({ decided, cursor }) => ({ id: toHex(decided.id), cursor: cursorText(cursor), record });
  return new DecisionFinder({ kernels, archive: reader, keys: archivist.keys, isPending: () => false, outcomeOf });
}

function pagesOf(finder, query, size = 0) {
  const pages = [finder.page(query, size, '')];
  while (pages.at(-1).nextPageToken !== '') pages.push(finder.page(query, size, pages.at(-1).nextPageToken));
  return pages.map(({ outcomes }) => outcomes.map(({ id }) => id));
}

beforeAll(async () => {
  [member] = (await new Archives().run([0, 1, 2, 3], LAST)).members;
});

describe('a search of the archive', () => {
  it.each([1, 2, 5, 100])('gives every decision once in pages of %i, in both directions', (size) => {
    expect(pagesOf(finderOf(member), { after: '0' }, size).flat()).toEqual(idsOf(1, LAST));
    expect(pagesOf(finderOf(member), {}, size).flat()).toEqual(idsOf(1, LAST).reverse());
  });

  it('reads a bounded number of decisions in each call when its filter matches little', () => {
    const pages = pagesOf(finderOf(member), { key: 'r-2' });
    expect([pages.length, pages.flat()]).toEqual([idsOf(1, LAST).length / 7, [toHex(proposalOf('r-2').id)]]);
  });

  it('finds a kind and key in one call', () => {
    for (const after of [undefined, '0']) {
      expect(pagesOf(finderOf(member), { kind: 'loan', key: 'r-2', after })).toEqual([[toHex(proposalOf('r-2').id)]]);
    }
  });

  it('includes the start time and excludes the end time', () => {
    for (let first = 1; first <= LAST; first += 3) {
      const times = { startMs: first * COMMIT_MS, endMs: (first + 7) * COMMIT_MS };
      const ids = idsOf(first, Math.min(LAST, first + 6));
      expect(pagesOf(finderOf(member), { ...times, after: '0' }, 3).flat()).toEqual(ids);
      expect(pagesOf(finderOf(member), times, 3).flat()).toEqual(ids.reverse());
    }
  });

  it('ends a page of large records early', () => {
    const pages = pagesOf(finderOf(member, { kind: 'loan', data: { text: 'x'.repeat(8000) } }), { after: '0' });
    expect([pages[0].length, pages.flat()]).toEqual([2, idsOf(1, LAST)]);
  });

  it('keeps a cursor that lies ahead of this node', () => {
    const ahead = cursorText({ commit: LAST + 5, position: 0 });
    expect(finderOf(member).read({}, ahead)).toEqual({ outcomes: [], hasMore: false, scanned: 0, cursor: ahead });
    expect(finderOf(member).page({ after: ahead }, 0, '').warning).toContain('has not reached the cursor');
  });

  it('refuses the page token of a node that is ahead, and so leaves out no decision', async () => {
    const [behind] = (await new Archives().run([0], 20)).members;
    const { nextPageToken } = finderOf(member).page({}, 2, '');
    expect(() => finderOf(behind).page({}, 2, nextPageToken)).toThrow(
      expect.objectContaining({ code: 'NODE_STARTING' }),
    );
  });

  it('says on every page how far the list is complete', () => {
    const first = finderOf(member).page({ after: '0' }, 2, '');
    expect([first.cursor, first.nextPageToken]).toEqual([at(1, 1), pageTokenOf('after', at(1, 1))]);
    const last = finderOf(member).page({ after: at(LAST - 1), kind: 'lease' }, 0, '');
    expect(last).toEqual({ outcomes: [], nextPageToken: '', cursor: at(LAST, 2 ** 24 - 1) });
  });

  it.each(['after', 'before'])('makes the page tokens of earlier releases for the direction %s', (direction) => {
    for (let i = 0; i < 1000; i++) {
      const cursor = at(i * 1_001_001_001, i * 16_001);
      expect(pageTokenOf(direction, cursor)).toBe(Buffer.from(`${direction} ${cursor}`).toString('base64url'));
    }
  });

  it('tells of deleted decisions whatever the filter is, and only a reader that may have missed one', async () => {
    const archives = new Archives();
    archives.members[0].options = { keepDecisions: 10 * COMMIT_MS };
    const [pruned] = (await archives.run([0], LAST)).members;
    await archives.wait(600_000);
    pruned.crash();
    const finder = finderOf(pruned.start());
    // Commit 20 ends the second segment, and has decided nothing.
    expect(pruned.reader.oldest.commit).toBe(20);
    const filters = [{}, { kind: 'loan', key: 'r-22' }, { proposer: 'nobody' }];
    for (const query of filters.flatMap((filter) => [filter, { ...filter, startMs: 19 * COMMIT_MS }])) {
      expect(() => finder.page({ ...query, after: at(19) }, 0, '')).toThrow(PRUNED);
      expect(() => finder.read(query, at(19))).toThrow(PRUNED);
      expect(finder.page(query, 0, '').warning).toContain('does not keep all');
      expect(finder.read(query, at(19, 1))).toEqual(finder.read(query, at(20, 2 ** 24 - 1)));
    }
    const later = { startMs: 19 * COMMIT_MS + 1 };
    expect(pagesOf(finder, { ...later, after: at(1) }).flat()).toEqual(idsOf(21, LAST));
    expect(finder.warningFor(later)).toBe('');
  });

  it('tells of commits that are missing in the middle, also when the index answers', async () => {
    const archives = await new Archives().run([0], 10);
    const [holed] = archives.members;
    holed.crash();
    const state = { ...readState(holed.disk), lastCommit: 20, indexed: 20, skipped: [{ first: 11, last: 20 }] };
    writeNextState(holed.disk, state);
    useNextState(holed.disk);
    holed.start(20, LAST);
    expect(holed.reader.isComplete).toBe(true);
    for (const query of [{ kind: 'loan', key: 'r-22' }, { startMs: 15 * COMMIT_MS }]) {
      expect(() => finderOf(holed).read(query, at(2))).toThrow(PRUNED);
    }
  });

  it('refuses a cursor in deleted commits, and names the one to continue after', async () => {
    const archives = new Archives();
    for (const each of archives.members) each.options = { keepDecisions: 1 };
    const [pruned] = (await archives.run([0, 1, 2, 3], LAST)).members;
    await archives.wait(600_000);
    const oldest = cursorText(pruned.reader.oldest);
    const finder = finderOf(pruned);
    for (const query of [{}, { kind: 'loan', key: 'r-2' }]) {
      expect(() => finder.read(query, cursorText({ commit: 1, position: 0 }))).toThrow(
        expect.objectContaining({ code: 'CURSOR_PRUNED', data: { oldest } }),
      );
    }
    expect(finder.read({}, '0')).toEqual(finder.read({}, oldest));
    const warns = (query) => 'warning' in finder.page(query, 0, '');
    expect([{}, { after: '0' }, { startMs: 5 * COMMIT_MS }].map(warns)).toEqual([true, true, true]);
    expect([{ after: oldest }, { startMs: 33 * COMMIT_MS }].map(warns)).toEqual([false, false]);
    expect(finderOf(member).page({}, 0, '').warning).toBeUndefined();
  });
});
