import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { freePorts, isFree } from '../../src/devnet/ports.ts';

test('two processes never get the same free port, and the system gives these ports to nobody', async () => {
  const own = await freePorts(400);
  const input = `
    const { freePorts } = await import('${new URL('../../src/devnet/ports.ts', import.meta.url)}');
    console.log(JSON.stringify(await freePorts(400)));`;
  const other = JSON.parse(execFileSync(process.execPath, ['--input-type=module'], { input, encoding: 'utf8' }));
  expect(new Set([...own, ...other]).size).toBe(800);
  expect(Math.max(...own, ...other)).toBeLessThan(32_768);
  expect(await isFree(own[0])).toBe(true);
});
