import { expect, test } from 'vitest';
import { FLUSH_DUE_RECORDS } from '../../../src/node/archive/archive.ts';
import { Archives, proposalOf } from './archives.ts';

test('a job writes the indexes after the commit that has filled them, and a restart finds each decision', async () => {
  const network = new Archives();
  const member = network.members[0];
  member.options = { segmentCommits: 100_000 };
  await network.run([0], 1);
  const indexFiles = () => member.disk.names().filter((name) => name.startsWith('ids-'));
  // Five commits have eight decisions.
  const last = (5 * FLUSH_DUE_RECORDS) / 8 + 1;
  member.run(last);
  expect(indexFiles()).toEqual([]);
  await network.wait(15_000);
  expect(indexFiles()).toHaveLength(1);
  member.crash();
  member.start();
  for (const commit of [1, last]) expect(member.reader.byId(proposalOf(`r-${commit}`).id).cursor.commit).toBe(commit);
});
