/** Lets a built release start a test network with a policy folder and a further flag. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILES = {
  'policy/config.yaml': `lists: {blocked: home:blocked.txt}
rules: {payout: [{when: payee in blocked, verdict: veto}, {otherwise: approve}]}
`,
  'policy/blocked.txt': 'P-1\n',
  'schema.json': '{"type": "object", "properties": {"payee": {"type": "string"}}, "required": ["payee"]}\n',
};
const NODES = ['node-1', 'node-2'];

/** Writes the network's files into `out`. Its `ids.json` also names the folder with which the paths in `testnet.json` begin. */
export function writeTestnet(program: string, out: string, work: string): void {
  for (const folder of [out, work]) {
    mkdirSync(join(folder, 'policy'), { recursive: true });
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text);
  }
  const pq = (command: string): string =>
    execFileSync(process.execPath, [program, ...command.split(' ')], { cwd: work, encoding: 'utf8', env: {} });
  try {
    pq(`testnet start --validators ${NODES.length} --policy policy --schema payout=schema.json`);
    const { chainId } = JSON.parse(pq('status --json --home .pq/testnet/node-1'));
    const policies = NODES.map((node) => JSON.parse(pq(`policy show --json --home .pq/testnet/${node}`)).id);
    writeFileSync(join(out, 'ids.json'), `${JSON.stringify({ folder: realpathSync(work), chainId, policies })}\n`);
  } finally {
    pq('testnet stop');
  }
  for (const name of ['testnet.json', 'genesis.json']) cpSync(join(work, '.pq/testnet', name), join(out, name));
}
