import { expect, test } from 'vitest';
import { Archives, proposalOf } from './archives.ts';

test('after a power failure, the archive has no commit that the block log has lost', async () => {
  const network = await new Archives().run([0], 2);
  const member = network.members[0];
  member.syncStore = () => new Promise(() => {});
  member.run(3);
  await network.wait(15_000);
  member.crash(() => true);
  member.start(2);
  // Commit 3 becomes final without being executed again, so only a kept copy could have its decisions.
  member.executed = 3;
  expect(member.reader.byId(proposalOf('r-2').id)).toBeDefined();
  expect(member.reader.byId(proposalOf('r-3').id)).toBeUndefined();
});
