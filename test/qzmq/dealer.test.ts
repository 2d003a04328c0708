import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { Dealer } from 'zeromq';
import { localParty } from '../../src/qzmq/handshake/handshake.ts';
import { Initiator } from '../../src/qzmq/handshake/initiator.ts';
import { WELCOME } from '../../src/qzmq/listener.ts';
import { INNER, RecordOpener } from '../../src/qzmq/session/records.ts';
import { portOf, startNode, stopNodes, until } from './network.ts';
import { CHAIN, MEMBERS } from './parties.ts';
import { zmtp3 } from './zmtp.ts';

afterEach(stopNodes);

it("libzmq's DEALER socket with heartbeats gets a session", async () => {
  const { transport } = await startNode(0);
  const dealer = new Dealer({ linger: 0, heartbeatInterval: 1, heartbeatTimeout: 60_000 });
  onTestFinished(() => dealer.close());
  dealer.connect(`tcp://${transport.address}`);
  const ask = async (frame: Buffer) => dealer.send(frame).then(async () => (await dealer.receive())[0]!);
  expect(await dealer.receive()).toEqual([WELCOME]);
  const initiator = new Initiator(localParty({ chainId: CHAIN }), { mode: 'client', responders: MEMBERS }, Date.now());
  let step = await initiator.receive(await ask(initiator.hellos[0]!));
  if (step.kind === 'reply') step = await initiator.receive(await ask(step.frame));
  if (step.kind !== 'authenticated') throw new Error(step.kind);
  const { keys, suite } = step.established;
  expect(new RecordOpener(keys.responder, suite).open(await ask(step.frame))?.inner).toBe(INNER.READY);
});

it.each(['\x04PING\0', `\x04PING\0\0${'x'.repeat(17)}`, '\x04JOIN\0\0', ''])(
  'a PING gets its context back, and the command %j closes the connection',
  async (wrong) => {
    const command = (body: string) => Buffer.from(`\x04${String.fromCharCode(body.length)}${body}`, 'latin1');
    const socket = connect(portOf((await startNode(0)).transport.address), '127.0.0.1');
    let heard = '';
    socket.on('data', (chunk) => {
      heard += chunk.toString('latin1');
    });
    socket.write(Buffer.concat([zmtp3('DEALER'), command('\x04PING\0\0abc')]));
    await until(() => heard.endsWith('\x04\x08\x04PONGabc'));
    expect(heard).toContain('ROUTER');
    socket.write(command(wrong));
    await once(socket, 'close');
  },
);
