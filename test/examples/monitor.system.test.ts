import { dirname } from 'node:path';
import { onTestFinished, test, vi } from 'vitest';
import { installed } from '../deploy/programs.ts';
import { follow } from '../docs/runner.ts';

test('every command of monitor.md prints what the page shows, with the real Prometheus and Jaeger', async (context) => {
  const programs = [installed(context, 'jaeger', 'traces'), installed(context, 'prometheus')];
  installed(context, 'jq', 'traces');
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.stubEnv('PATH', [...programs.map(dirname), process.env.PATH].join(':'));
  await follow('monitor.md');
});
