/** An MCP server for the test, without the SDK. Its tool answers with the JSON text `result`, in which FILL stands for `fill` letters. */
import { createInterface } from 'node:readline';

const protocolVersion = process.argv[2];
const pair = { type: 'array', prefixItems: [{ type: 'string' }, { type: 'number' }], items: false };
const outputSchema = { type: 'object', properties: { pair, at: { type: 'string', format: 'date-time' } } };
const ANSWERS: Record<string, object> = {
  initialize: { protocolVersion, capabilities: { tools: {} }, serverInfo: { name: 'echo', version: '1' } },
  'tools/list': { tools: [{ name: 'echo', inputSchema: { type: 'object' }, outputSchema }] },
};

for await (const line of createInterface(process.stdin)) {
  const { id, method, params } = JSON.parse(line);
  if (id === undefined) continue;
  const { result = JSON.stringify(ANSWERS[method]), fill = 0, isIdLast = false } = params?.arguments ?? {};
  const fields = [`"jsonrpc":"2.0","id":${id}`, `"result":${result.replace('FILL', 'x'.repeat(fill))}`];
  process.stdout.write(`{${isIdLast ? fields.reverse() : fields}}\n`);
}
