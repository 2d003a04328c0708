/** An MCP server in front of another one. A tool call runs only after a verified YES on exactly that call. README.md states the limits. */
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StdioClientTransport } from '@modelcontextprotocol/sdk/client/stdio.js';
import { Server } from '@modelcontextprotocol/sdk/server/index.js';
import { StdioServerTransport } from '@modelcontextprotocol/sdk/server/stdio.js';
import type { RequestOptions } from '@modelcontextprotocol/sdk/shared/protocol.js';
import { CallToolRequestSchema, type CallToolResult, ListToolsRequestSchema } from '@modelcontextprotocol/sdk/types.js';
import { connect, isPqError, type JsonObject } from 'photon-quasar/connect';

const WAIT_MS = 15_000;
/** The longest delay of a timer. The agent chooses how long it waits for a tool, and its cancellation is passed on. */
const TOOL_MS = 2 ** 31 - 1;

const [genesisFile, url, command, ...args] = process.argv.slice(2);
if (!genesisFile || !url || !command) {
  console.error('Usage: node gate.ts GENESIS_FILE URL COMMAND [ARGUMENT…]');
  process.exit(2);
}
const { PQ_TOKEN: token, ...env } = process.env as Record<string, string>;
const genesis = JSON.parse(readFileSync(genesisFile, 'utf8'));
const network = await connect(url, { genesis, ...(token && { token }) });
const tools = new Client({ name: 'gate', version: '1' });
await tools.connect(new StdioClientTransport({ command, args, env }));

function refusal(reason: string): CallToolResult {
  return { isError: true, content: [{ type: 'text', text: `The call was not run: ${reason}` }] };
}

const gate = new Server({ name: 'gate', version: '1' }, { capabilities: { tools: {} } });
gate.setRequestHandler(ListToolsRequestSchema, ({ params }) => tools.listTools(params));
gate.setRequestHandler(CallToolRequestSchema, async ({ params }, { signal, sendNotification }) => {
  const progressToken = params._meta?.progressToken;
  const options: RequestOptions = { signal, timeout: TOOL_MS };
  if (progressToken !== undefined)
    options.onprogress = (progress) => {
      sendNotification({ method: 'notifications/progress', params: { ...progress, progressToken } }).catch(
        console.error,
      );
    };
  const call = { name: params.name, arguments: (params.arguments ?? {}) as JsonObject };
  // A new key keeps a lying node from answering with the approval of an earlier call.
  const record = { kind: 'tool-call', key: randomUUID(), data: call };
  try {
    const { id, act, verified, decision, problem } = await network.propose(record, { signal, timeout: WAIT_MS });
    const isApproved = act === 'YES' && verified;
    const result = isApproved ? await tools.callTool(call, undefined, options) : refusal(problem ?? decision ?? act);
    return { ...result, _meta: { ...result._meta, 'photon-quasar/decision': id } };
  } catch (error) {
    if (!isPqError(error)) throw error;
    return refusal(`${error.code}. ${error.message}`);
  }
});
process.stdin.on('end', () => tools.close().finally(() => process.exit()));
await gate.connect(new StdioServerTransport());
