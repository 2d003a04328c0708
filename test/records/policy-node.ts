/** A validator that runs alone, with a policy that a test gives as plain data. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished, vi } from 'vitest';
import { HttpNode } from '../../src/client/http/http-node.ts';
import { Agent, SimpleModel, startNode } from '../../src/index.ts';
import { temporaryDirectory } from '../node/temporary.ts';

export const minutesAgo = (minutes) => new Date(Date.now() - 60_000 * minutes).toISOString();

export function jsonFile(content) {
  const file = join(temporaryDirectory(), 'file.json');
  writeFileSync(file, JSON.stringify(content));
  return file;
}

/** `seen` gets the data of each judged record, with the windows in `watched`. `kernels`: the value of `PQ_KERNELS`. `code` adds checks or modules in place of the one that fills `seen`. */
export async function policyNode({
  models = [],
  windows = [],
  schemas,
  kernels = '',
  code,
  watched = [],
  ...settings
}) {
  vi.stubEnv('PQ_KERNELS', kernels);
  onTestFinished(() => void vi.unstubAllEnvs());
  const [agent, seen, logs] = [new Agent(), [], []];
  for (const model of models) agent.addModel(SimpleModel.of(model));
  if (code) code(agent);
  else
    agent.addModule(
      'watch',
      ({ data }) => ({ verdict: 'abstain', weight: 0 * seen.push(data) }),
      Object.keys(settings.rules ?? {}),
      { windows: watched },
    );
  const files = schemas && Object.fromEntries(Object.entries(schemas).map(([kind, each]) => [kind, jsonFile(each)]));
  const options = { agent, api: 0, windows: windows.map(jsonFile), log: (entry) => logs.push(entry) };
  const node = await startNode({ ...options, ...settings, ...(files && { schemas: files }) });
  onTestFinished(() => node.stop());
  const call = (method, request) => new HttpNode(node.api).call(method, request, 30_000);
  /** The answer on a record of the kind `card`, or the code of its refusal. */
  const act = (data, key?) =>
    node.propose({ kind: 'card', data, ...(key && { key }) }).then(
      ({ act, cause }) => (cause?.code === 'VETO' ? 'RECORD_VETOED' : act),
      ({ code }) => code,
    );
  /** The number of records that the kernel has read. */
  const scanned = async () =>
    Number(/^pq_records_scanned_total (\d+)/m.exec(await (await fetch(`${node.api}/metrics`)).text())[1]);
  return { agent, node, seen, logs, call, act, scanned };
}
