import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { expect, test } from 'vitest';
import { addSettings } from '../../src/cli/operator/settings.ts';
import { checkTimeoutPhase, openMsFor, timeLimitOf } from '../../src/node/drive/time-limit.ts';
import { givenSettings } from '../../src/validator/given-settings.ts';
import { parseSettings } from '../../src/validator/settings.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const optionsOf = (command: Command, ...args: string[]) => command.parse(args, { from: 'user' }).opts();

test('timeoutPhase comes from an option, a variable or config.yaml, in milliseconds or seconds', () => {
  const home = temporaryDirectory();
  writeFileSync(join(home, 'config.yaml'), 'timeoutPhase: 5000\n');
  const timeoutPhase = (args: string[], environment = {}) =>
    parseSettings(givenSettings(home, optionsOf(addSettings(new Command()), ...args), environment)).timeoutPhase;
  expect(timeoutPhase([])).toBe(5000);
  expect(timeoutPhase([], { PQ_TIMEOUT_PHASE: '10s' })).toBe(10_000);
  expect(timeoutPhase(['--timeout-phase', '1.5s'], { PQ_TIMEOUT_PHASE: '10s' })).toBe(1500);
  expect(timeoutPhase(['--timeout-phase', '700ms'])).toBe(700);
  for (const wrong of ['0', '0.5', '61s', '2m', '1M', 'fast', ''])
    expect(() => timeoutPhase(['--timeout-phase', wrong])).toThrow(expect.objectContaining({ code: 'CONFIG_VALUE' }));
});

test('a timeoutPhase above half of the voting window is refused with the window that would fit', () => {
  checkTimeoutPhase(5000, 10_000);
  expect(() => checkTimeoutPhase(5000, 2000)).toThrow(/at most 1000\..*--open-ms 20000.*--parameter openMs=20000/);
  expect([100, 500, 2000, 5000, 10_000, 15_000].map(openMsFor)).toEqual([2000, 2000, 8000, 20_000, 20_000, 30_000]);
});

test('a voting window that shrinks lowers the time of the models, and the log says so once', () => {
  const codes: string[] = [];
  let openMs = 20_000;
  const limit = timeLimitOf(
    () => 5000,
    () => openMs,
    ({ code }) => codes.push(code),
  );
  expect(limit()).toBe(5000);
  openMs = 2000;
  expect([limit(), limit(), codes]).toEqual([1000, 1000, ['CONFIG_TIMEOUT_PHASE']]);
});

test('--api-origin and --api-origins both work', () => {
  const args = ['--api-origin', 'https://a.example', '--api-origins=https://b.example'];
  const both = ['https://a.example', 'https://b.example'];
  const options = optionsOf(addSettings(new Command()), ...args);
  expect(parseSettings(givenSettings(temporaryDirectory(), options, {})).apiOrigins).toEqual(both);
});
