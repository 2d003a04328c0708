import { expect, test } from 'vitest';
import { readGuide } from './guides.ts';
import { follow, openClone } from './runner.ts';

const outputsOf = async (page) => [...(await follow(page)).outputs.values()];

test.for([
  'commands.md',
  'records.md',
  'voting.md',
  'forests.md',
  'plugins.md',
  'history.md',
  'verify.md',
  'policy-tests.md',
  'limits.md',
  'windows.md',
  'reviews.md',
  'rules.md',
])('every command of %s prints what the page shows', async (page) => {
  await follow(page);
});

test('every command of api.md and its reference prints what the pages show', async () => {
  await follow('api.md', 'reference/http.md');
});

test("the section of monitor.md about the members' votes needs no other program", async () => {
  const [section] = /^## See how the members vote.*?(?=^## )/ms.exec(readGuide('monitor.md'));
  await (await openClone()).read(section);
});

test('every command of masks.md prints what the page shows, and Bob gets no name', async () => {
  const outputs = await outputsOf('masks.md');
  expect(outputs.find((output) => output.includes(',masked.card,own-'))).not.toContain('Lovelace');
});

test('every command of blocks.md prints what the page shows, without a warning', async () => {
  expect((await outputsOf('blocks.md')).join('')).not.toMatch(/approves nothing|read as one record/);
});
