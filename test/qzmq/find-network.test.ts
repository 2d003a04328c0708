import { expect, test } from 'vitest';
import { fromHex } from '../../src/common/bytes.ts';
import { findNetwork } from '../../src/qzmq/find-network.ts';
import { makeNetwork } from '../node/network.ts';

test('a node says which of several networks it belongs to, and nobody answers where no node listens', async () => {
  const network = await makeNetwork(1);
  const node = await network.start(0);
  const own = fromHex(node.status().chainId);
  const others = [1, 2].map((byte) => new Uint8Array(32).fill(byte));
  expect(await findNetwork(node.address, [...others, own])).toBe(2);
  await node.stop();
  await expect(findNetwork(node.address, [own], 200)).rejects.toMatchObject({ code: 'QZMQ_NO_ANSWER' });
});
