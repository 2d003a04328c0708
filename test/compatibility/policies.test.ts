import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';
import { filesOf } from './release.ts';

const files = filesOf('policies-1');

test('policies, copies of models, references and opinions of format 1 give the reasons that they gave', async () => {
  const folder = temporaryDirectory();
  execFileSync('tar', ['-xzf', files.path('home.tar.gz'), '-C', folder]);
  const node = await startNode({ agent: new Agent(), home: join(folder, 'home'), api: 0, log: () => {} });
  onTestFinished(() => node.stop());
  for (const [id, reasons] of Object.entries(files.json('reasons.json')))
    expect(await new HttpNode(node.api).call('Explain', { id }, 30_000)).toEqual(reasons);
});
