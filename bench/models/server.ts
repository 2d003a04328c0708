/** Serves the small network as MLflow would, but answers at once. It tells its parent the port, and ends with it. */
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { scoreOf } from './network.ts';

const server = createServer(async (request, response) => {
  const body = (await json(request)) as { dataframe_split: { data: number[][] } };
  response.end(JSON.stringify({ predictions: body.dataframe_split.data.map(scoreOf) }));
});
server.listen(0, '127.0.0.1', () => process.send!((server.address() as AddressInfo).port));
process.on('disconnect', () => process.exit());
