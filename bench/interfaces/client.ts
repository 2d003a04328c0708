/** `node client.ts BUILD URL GENESIS TABLE` gets verified decisions on the rows of JSON lines, with the library of a built package. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseJson } from '../../src/common/json.ts';

const UNDER_WAY = 500;

const [build, url, genesis, table] = process.argv.slice(2) as [string, string, string, string];
const { connect } = await import(pathToFileURL(join(build, 'build/connect.js')).href);
const connection = await connect(url, { genesis: parseJson(readFileSync(genesis, 'utf8')) });
const lines = readFileSync(table, 'utf8').trimEnd().split('\n').values();
async function proposeEach(): Promise<void> {
  for (const line of lines) {
    const data = parseJson(line) as { readonly ref: string };
    await connection.propose({ kind: 'claim', key: `ts-${data.ref}`, data });
  }
}
await Promise.all(Array.from({ length: UNDER_WAY }, proposeEach));
