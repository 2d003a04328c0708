import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { Agent } from '../../src/agent/agent.ts';
import { VERDICT } from '../../src/agent/opinion.ts';
import { recordData } from '../../src/node/drive/described.ts';
import { mainFile } from '../cli/program.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const EXAMPLE = fileURLToPath(new URL('../../examples/own-model', import.meta.url));
const MAIN = mainFile();
const hasPackages = spawnSync('python3', ['-c', 'import photon_quasar, onnxruntime, skl2onnx']).status === 0;

test.skipIf(!hasPackages)(
  'a model trained in Python judges loans as it does there (skipped without the Python package and its extra onnx)',
  async () => {
    const folder = temporaryDirectory();
    cpSync(EXAMPLE, folder, { recursive: true });
    const run = (command: string, ...args: string[]) => {
      const { status, stdout, stderr } = spawnSync(command, args, { cwd: folder, encoding: 'utf8' });
      expect(status, stderr).toBe(0);
      return stdout;
    };
    run('python3', 'train.py');
    expect(run(process.execPath, MAIN, 'model', 'check', 'loans.onnx')).toContain('judges records of kind loan');
    const scores = run(process.execPath, MAIN, 'model', 'score', 'loans.onnx', 'held-out.csv').trim().split('\n');
    const labels = readFileSync(join(folder, 'held-out.csv'), 'utf8').trim().split('\n');
    expect(scores).toHaveLength(labels.length);
    const voted = scores.map((row, i) => [row.split(',')[2], labels[i]!.split(',').at(-1)]).slice(1);
    const right = voted.filter(([verdict, label]) => verdict === label?.toUpperCase()).length;
    expect(right / voted.length).toBeGreaterThan(0.7);

    const agent = new Agent();
    agent.configure({ timeoutPhase: 30_000 });
    await agent.loadModel(join(folder, 'loans.onnx'));
    const loan = (risk: number) =>
      recordData({ kind: 'loan', data: { amount: 5000, applicant: { risk }, purpose: 'boat' } });
    expect([...(await agent.opine([loan(0.1), loan(0.95)]))!.verdicts]).toEqual([VERDICT.APPROVE, VERDICT.REJECT]);
    await agent.close();
  },
);
