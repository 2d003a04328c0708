import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { uncomparedNotes } from '../../src/agent/model-doubt.ts';
import { Agent } from '../../src/index.ts';

const TUTORIAL = ['alice', 'bob', 'carol', 'dave'].map((bank) => `tutorial/${bank}.txt`);

test.for(['fraud.onnx', 'start/model.txt', ...TUTORIAL])(
  'examples/%s agrees with its sample, and gets no notice',
  async (name) => {
    const agent = new Agent();
    await agent.loadModel(fileURLToPath(new URL(`../../examples/${name}`, import.meta.url)));
    const [model] = agent.models();
    onTestFinished(() => model.close?.());
    expect(model.sample.rows).toBeGreaterThan(0);
    expect([...uncomparedNotes([model]), ...(model.warnings ?? [])]).toEqual([]);
  },
);
