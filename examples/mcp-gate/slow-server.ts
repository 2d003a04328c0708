/** An MCP server for the test. Its tool takes longer than the SDK waits by default. */
import { setTimeout as delay } from 'node:timers/promises';
import { DEFAULT_REQUEST_TIMEOUT_MSEC, McpServer } from '@modelcontextprotocol/server';
import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';

const server = new McpServer({ name: 'slow', version: '1' });
server.registerTool('list_allowed_directories', {}, async ({ mcpReq }) => {
  const progressToken = mcpReq._meta?.progressToken;
  if (progressToken !== undefined)
    await mcpReq.notify({ method: 'notifications/progress', params: { progressToken, progress: 1 } });
  await delay(DEFAULT_REQUEST_TIMEOUT_MSEC + 2000);
  return { content: [{ type: 'text', text: 'done' }] };
});
await server.connect(new StdioServerTransport());
