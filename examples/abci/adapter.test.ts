import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { BinaryReader, BinaryWriter } from 'cosmjs-types/binary';
import { Request, Response } from 'cosmjs-types/tendermint/abci/types';
import { AbciApplication } from './adapter.ts';
import { AbciSocket } from './socket.ts';

for (const proposerAddress of [Buffer.alloc(20, 1), undefined]) {
  test(`ProcessProposal and FinalizeBlock name ${proposerAddress ? 'the given' : 'by default no'} proposer`, async (context) => {
    const named: string[] = [];
    const server = createServer((peer) =>
      peer
        .on('error', () => {})
        .on('data', (bytes: Buffer) => {
          const request = Request.decode(new BinaryReader(bytes).bytes());
          const [method, fields] = Object.entries(request).find(([, value]) => value !== undefined)!;
          if (method !== 'commit') named.push(Buffer.from(fields.proposerAddress).toString('hex'));
          peer.write(new BinaryWriter().bytes(Response.encode(Response.fromJSON({ [method]: {} })).finish()).finish());
        }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const socket = new AbciSocket({ host: '127.0.0.1', port: (server.address() as AddressInfo).port });
    context.after(() => {
      socket.close();
      server.close();
    });
    const options = { socket, genesis: { chainId: 'a', timeMs: 0 }, fieldsOf: () => ({}), onResult: () => {} };
    const application = new AbciApplication({ ...options, ...(proposerAddress && { proposerAddress }) });
    await application.execute({ height: 1, timeMs: 0, records: [] });
    assert.deepEqual(named, Array(2).fill(proposerAddress?.toString('hex') ?? ''));
    assert.throws(() => new AbciApplication({ ...options, proposerAddress: Buffer.alloc(32) }), /20 bytes/);
  });
}
