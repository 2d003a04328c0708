/** What strangers can do to a whole node through its port. The transport's own rules are tested in test/qzmq/strangers. */
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { Client } from '../../src/client/client.ts';
import { linkTo } from '../../src/client/qzmq-link.ts';
import { loadKernels } from '../../src/kernels/load.ts';
import { committeeOf } from '../../src/protocol/committee/committee.ts';
import { portOf, until } from '../qzmq/network.ts';
import { zmtp3 } from '../qzmq/zmtp.ts';
import { makeNetwork } from './network.ts';
import { proposalOf } from './test-validator.ts';

test.skipIf(process.platform === 'win32')(
  'a validator that may open 128 files decides and stores while strangers hold thousands of connections',
  async () => {
    const network = await makeNetwork(1);
    const committee = committeeOf(loadKernels(), network.genesis);
    const { address, kill } = await network.spawn(0, 128);
    let greeted = 0;
    const hold = () => {
      const socket = connect(portOf(address), '127.0.0.1').on('error', () => undefined);
      socket.once('data', () => greeted++).write(zmtp3('CLIENT'));
      onTestFinished(() => void socket.destroy());
    };
    for (let i = 0; i < 2000; i++) hold();
    // More than half of what the process may have open.
    await until(() => greeted > 80);
    const client = await Client.connect({ connect: linkTo(address, committee) });
    for (let i = 0; i < 20; i++) {
      for (let more = 0; more < 50; more++) hold();
      const [followed] = client.submit([proposalOf(1, i)]);
      expect((await followed!.certified).decision.decision).toBe('APPROVED');
    }
    await client.close();
    await kill();
    const restarted = await network.start(0);
    expect(restarted.stats().proposalsDecided).toBeDefined();
    expect(restarted.service.proposals.certificate(0).length).toBeGreaterThan(0);
  },
);
