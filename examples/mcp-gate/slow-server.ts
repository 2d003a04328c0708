/** An MCP server for the test. Its tool takes longer than the SDK waits by default. */
import { setTimeout as delay } from 'node:timers/promises';
import { McpServer } from '@modelcontextprotocol/sdk/server/mcp.js';
import { StdioServerTransport } from '@modelcontextprotocol/sdk/server/stdio.js';
import { DEFAULT_REQUEST_TIMEOUT_MSEC } from '@modelcontextprotocol/sdk/shared/protocol.js';

const server = new McpServer({ name: 'slow', version: '1' });
server.registerTool('list_allowed_directories', {}, async ({ _meta, sendNotification }) => {
  const progressToken = _meta?.progressToken;
  if (progressToken !== undefined)
    await sendNotification({ method: 'notifications/progress', params: { progressToken, progress: 1 } });
  await delay(DEFAULT_REQUEST_TIMEOUT_MSEC + 2000);
  return { content: [{ type: 'text', text: 'done' }] };
});
await server.connect(new StdioServerTransport());
