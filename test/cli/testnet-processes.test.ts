import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NodeProcess } from '../../src/devnet/testnet-processes.ts';

/** Paths that the imitated system lacks. */
const missing = vi.hoisted(() => new Set<string>());
vi.mock('node:fs', async (original) => {
  const fs = await original<typeof import('node:fs')>();
  return { ...fs, existsSync: (path: string) => !missing.has(path) && fs.existsSync(path) };
});

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'pq-processes-'));
  vi.stubEnv('PATH', folder);
});
afterEach(() => {
  missing.clear();
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
  rmSync(folder, { recursive: true });
});

test.for([
  { system: 'with /proc', needs: '/proc/self/stat', lacks: '/bin/ps' },
  { system: 'without /proc', needs: '/bin/ps', lacks: '/proc/self/stat' },
])('a node is found, paused and stopped on a system $system, with nothing in PATH', async (system, { skip }) => {
  skip(!existsSync(system.needs), `this machine has no ${system.needs}`);
  missing.add(system.lacks);
  const child = spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)', 'x'.repeat(300), folder]);
  try {
    await once(child, 'spawn');
    const node = new NodeProcess(join(folder, 'pid'), folder);
    node.record(child.pid!);
    expect([node.state, node.pid]).toEqual(['running', child.pid]);
    expect(new NodeProcess(join(folder, 'pid'), 'the home of another node').state).toBe('stopped');
    node.signal('SIGSTOP');
    await expect.poll(() => node.state, { timeout: 10_000 }).toBe('paused');
    expect([await node.stop(), node.state]).toEqual([true, 'stopped']);
  } finally {
    child.kill('SIGKILL');
  }
});

test('a test network is refused on Windows, and the message names WSL', () => {
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  expect(() => new NodeProcess(join(folder, 'pid'), folder)).toThrow(
    expect.objectContaining({ code: 'TESTNET_PLATFORM', message: expect.stringContaining('WSL') }),
  );
});

test('a test network is refused on a system that cannot list processes', () => {
  missing.add('/proc/self/stat').add('/bin/ps');
  expect(() => new NodeProcess(join(folder, 'pid'), folder)).toThrow(
    expect.objectContaining({ code: 'TESTNET_PLATFORM' }),
  );
});
