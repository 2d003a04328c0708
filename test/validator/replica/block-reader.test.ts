import { expect, test } from 'vitest';
import { blockBetween, placeAfter } from '../../../src/validator/replica/block-reader.ts';

const cursorOf = (i) => String(i).padStart(5, '0');
const END = { cursor: cursorOf(9999), decidedMs: 1, accepted: true };

/** A node with so many accepted records before one state record. Without a `note`, all bodies are deleted. */
function sourceOf(count, note?, deletedBytes?) {
  const record = note && { kind: 'block', data: { note } };
  const node = {
    recordLimit: 1_000_000,
    list: () => Array.from({ length: count }, (_, i) => ({ accepted: true, cursor: cursorOf(i + 1), record })),
    status: () => ({ ready: true }),
    recordBytesOf: () => deletedBytes,
    get: () => END,
    follow: () => [END],
  };
  return { node, kind: 'block', signal: new AbortController().signal };
}

test.each([
  [8000, 1000],
  [999_000, 34],
])('a block of records with %i bytes ends after %i of them', async (bytes, count) => {
  const { through } = await blockBetween(sourceOf(1200, 'x'.repeat(bytes)), '0', END);
  expect(through).toBe(cursorOf(count));
});

test('a replica stops if the end of its block depends on unknown sizes of deleted records', async () => {
  expect(await placeAfter(sourceOf(33), 1, '0')).toMatchObject({ through: END.cursor });
  await expect(placeAfter(sourceOf(40), 1, '0')).rejects.toMatchObject({ code: 'APP_HISTORY' });
});

test('deleted records of known sizes end their block where they did before', async () => {
  expect(await placeAfter(sourceOf(600, undefined, 50), 1, '0')).toMatchObject({ through: END.cursor });
  expect(await placeAfter(sourceOf(600, undefined, 999_000), 1, '0')).toMatchObject({ through: cursorOf(34) });
});
