"""An agent for the test, on the official client of Python: python agent.py MODE COMMAND [ARGUMENT...]

MODE is `legacy`, `auto` or a revision of MCP. It calls the tool `mark` with each line of its input, and prints the result as one line of JSON.
"""

import asyncio
import os
import sys

from mcp import Client, StdioServerParameters


async def main() -> None:
    server = StdioServerParameters(command=sys.argv[2], args=sys.argv[3:], env=dict(os.environ))
    async with Client(server, mode=sys.argv[1]) as client:
        print(client.instructions, flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            result = await client.call_tool("mark", {"text": line.strip()})
            print(result.model_dump_json(by_alias=True), flush=True)


asyncio.run(main())
