import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { testApi } from '../api/calls.ts';
import { recordsNetwork } from '../api/records-network.ts';
import { mainFile } from '../cli/program.ts';
import { temporaryDirectory } from '../node/temporary.ts';

const page = ['api.md', 'reference/http.md']
  .map((name) => readFileSync(new URL(`../../docs/${name}`, import.meta.url), 'utf8'))
  .join('\n');
const main = mainFile();
const run = promisify(execFile);

/** Commands of the page, each with the output that it shows. */
const shown = [...page.matchAll(/```console\n([\s\S]*?)```/g)].flatMap(([, block]) =>
  block!
    .split(/^\$ /m)
    .slice(1)
    .map((text) => {
      const end = text.indexOf('\n');
      return { command: text.slice(0, end), output: text.slice(end + 1).trim() };
    }),
);

/** Names, types, and the values that are the same on every run. */
function shapeOf(value: unknown, name = ''): unknown {
  const fixed = ['state', 'accepted', 'decision', 'reason', 'execution', 'verdict', 'code', 'message', 'kind', 'ready'];
  if (fixed.includes(name)) return value;
  if (Array.isArray(value)) return value.map((each) => shapeOf(each));
  if (typeof value !== 'object' || value === null) return typeof value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, shapeOf(each, key)]));
}

describe('docs/api.md with docs/reference/http.md', () => {
  it('shows commands that do what it says', async () => {
    const network = await recordsNetwork(1, 'approve');
    const { service } = await network.start(0);
    const api = await testApi();
    api.attach(service);
    const genesis = join(temporaryDirectory(), 'genesis.json');
    writeFileSync(genesis, JSON.stringify(network.genesis));
    /** Ids of the page, each with the one that this network gave instead. */
    const ids = new Map<string, string>();
    expect(shown.length).toBeGreaterThan(8);
    for (const { command, output } of shown) {
      const here = command
        .replace('localhost:8101', `localhost:${api.port}`)
        .replace('curl -sN', 'curl -sN --max-time 1')
        .replace('| pq', `| '${process.execPath}' '${main}'`)
        .replace('.pq/testnet/genesis.json', genesis)
        .replace(/[0-9a-f]{64}/g, (id) => ids.get(id) ?? id);
      // curl ends an endless stream with an error.
      const { stdout } = await run('sh', ['-c', `${here} || [ $? = 28 ]`]);
      if (output.startsWith('{')) {
        const [expected, actual] = [JSON.parse(output), JSON.parse(stdout)];
        expect(shapeOf(actual), command).toEqual(shapeOf(expected));
        if (typeof expected.id === 'string') ids.set(expected.id, actual.id);
      } else
        expect(stdout.replace(/commit \d+/, 'commit N'), command).toContain(output.replace(/commit \d+/, 'commit N'));
    }
  });
});
