/** An MCP server for the test. Its tool `mark` adds its argument to the file that the command line names. */
import { appendFileSync } from 'node:fs';
import { Server } from '@modelcontextprotocol/server';
import { StdioServerTransport } from '@modelcontextprotocol/server/stdio';

const names = ['mark', 'grow', 'pid'];
const capabilities = { tools: { listChanged: true } };
const server = new Server({ name: 'marks', version: '1' }, { capabilities, instructions: 'Ask first.' });
server.setRequestHandler('tools/list', () => ({
  tools: names.map((name) => ({ name, inputSchema: { type: 'object' } })),
}));
server.setRequestHandler('tools/call', async ({ params }) => {
  if (params.name === 'mark') appendFileSync(process.argv[2]!, `${params.arguments?.text}\n`);
  if (params.name === 'grow') {
    names.push('new');
    await server.sendToolListChanged();
  }
  return { content: [{ type: 'text', text: String(process.pid) }] };
});
await server.connect(new StdioServerTransport());
