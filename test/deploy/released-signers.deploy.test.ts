import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SOON, startMembers } from '../cli/members.ts';
import { releasedProgram } from '../support/released-program.ts';

const MODEL = { input: ['amount'], weights: [1], bias: -100 };

test('a member of release 0.1.0-c counts while it signs, and is named in an idle network when it cannot', async ({
  skip,
}) => {
  const old = releasedProgram('4606d6c0', skip);
  const members = await startMembers({ a: MODEL, b: MODEL, c: MODEL, d: MODEL }, { program: old });
  const status = async () => (await members.pq('status --home a')).stdout;
  await members.stop('a');
  members.start('a', 'a', join(import.meta.dirname, '../../src/cli/main.ts'));
  await expect.poll(status, SOON).toMatch(/^a: ready\n.*\n4 of 4 validators connected\n(?:\w is late: [^\n]*\n)?$/s);
  await members.stop('d');
  rmSync(join(members.folder, 'd/data'), { recursive: true });
  members.start('d');
  await expect
    .poll(status, SOON)
    .toMatch(
      /^a: ready\n.*connected, 3 signing\nd does not sign: it makes no blocks while others do\n(?:\w is late: [^\n]*\n)?$/s,
    );
});
