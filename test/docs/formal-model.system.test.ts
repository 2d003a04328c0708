import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

it('the formal model holds with all rules, and shows the harm where a rule is missing', { timeout: 240_000 }, () => {
  const { status, stdout, stderr } = spawnSync(process.execPath, ['scripts/model.ts'], { encoding: 'utf8' });
  expect(stderr).toBe('');
  expect(stdout.trimEnd().split('\n')).toEqual([
    expect.stringMatching(/^All rules: no violation in all \d+ states\.$/),
    expect.stringMatching(/^Without A1 .*: violation after \d+ steps: .* accepts a block with a made-up parent; /),
    expect.stringMatching(/^Without A4 .*: violation after \d+ steps: .* gets a certificate for commit \d+; /),
  ]);
  expect(status).toBe(0);
});
