import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('the formal models hold with the right rules, and show the harm of each wrong one', () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, ['scripts/model.ts'], { encoding: 'utf8' });
  expect(stderr).toBe('');
  expect(stdout.trimEnd().split('\n')).toEqual([
    expect.stringMatching(/^All rules: no violation in all \d+ states\.$/),
    expect.stringMatching(/^Without A1 .*: violation after \d+ steps: .* accepts a block with a made-up parent; /),
    expect.stringMatching(/^Without A4 .*: violation after \d+ steps: .* gets a certificate for commit \d+; /),
    expect.stringMatching(/^Rules 3: no violation in all \d+ worlds\.$/),
    ...new Array(5).fill(expect.stringMatching(/^Rules 3 with .*: violation in \d+ of \d+ worlds: the honest /)),
  ]);
  expect(status).toBe(0);
});
