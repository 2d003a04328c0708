/** One transfer from start to end, on two local chains. */
import { formatEther, parseEther } from 'viem';
import { CONFIRMATIONS } from './guard.ts';
import { startBridge } from './local-bridge.ts';
import { startChain } from './local-chain.ts';
import { confirmedRecord, decide, releaseArguments } from './relayer.ts';
import { signRelease } from './signer.ts';

const RECIPIENT = '0x000000000000000000000000000000000000b0b0';

const [source, target] = await Promise.all([startChain(1001), startChain(1002)]);
try {
  const bridge = await startBridge(source, target);
  try {
    const deposit = await bridge.deposit(RECIPIENT, parseEther('2.5'));
    await source.client.mine({ blocks: CONFIRMATIONS });
    const record = (await confirmedRecord(source.client, bridge.route, deposit))!;
    const answer = await decide(bridge.network, record);
    console.log(`The network says ${answer.act} to a deposit of ${formatEther(deposit.amount)} ether.`);

    const signed = await Promise.all(bridge.members.slice(0, 3).map((member) => signRelease(member, answer)));
    await bridge.pay(releaseArguments(signed));
    const balance = await target.client.getBalance({ address: RECIPIENT });
    console.log(`${signed.length} members have signed, and the recipient has ${formatEther(balance)} ether.`);
  } finally {
    await bridge.network.stop();
  }
} finally {
  await Promise.all([source.stop(), target.stop()]);
}
