/** Measures finality at light load, on a separate network, to compare signers. */
import { join } from 'node:path';
import type { PaymentRecord } from '../devnet/records.ts';
import { replay } from '../devnet/replay.ts';
import { genesisIn, Testbed } from '../devnet/testbed.ts';
import { TransferDesk } from '../devnet/transfers.ts';
import type { SignerName } from '../validator/signer.ts';
import { readCpu, shareOfOthers } from './machine-load.ts';
import type { Network } from './network.ts';
import { type LightLoad, type LightRun, lightLoadOf } from './summary.ts';

const PER_SECOND = 10;
const RECORDS = 60;
/** Records that are replayed first and not measured, because a node that has just started runs code that is not optimized yet. */
const WARM_UP_RECORDS = 200;

type Replay = Parameters<typeof replay>;

/** Replays the first records slowly. */
export async function replaySlowly(
  clients: Replay[0],
  records: readonly PaymentRecord[],
  options: Pick<Replay[2], 'build' | 'signal'>,
): Promise<LightRun> {
  const few = records.slice(0, RECORDS);
  const before = await readCpu(clients);
  const outcomes = await replay(clients, few, { ...options, rate: PER_SECOND, onOutcome: () => {} });
  return { perSecond: PER_SECOND, outcomes, otherPrograms: shareOfOthers(before, await readCpu(clients)) };
}

/** Starts a new network with this signer under `folder`, which has its genesis document. It replays some records, and stops the network. */
export async function measureSigner(
  signer: SignerName,
  network: Network,
  records: readonly PaymentRecord[],
  folder: string,
  signal: AbortSignal,
): Promise<LightLoad> {
  const testbed = await Testbed.start(network.committee, join(folder, signer), { signer, genesis: genesisIn(folder) });
  try {
    const clients = await testbed.ready(signal);
    const desk = new TransferDesk(network);
    const options = { build: (record: PaymentRecord) => desk.build(record), signal };
    await replay(clients, records.slice(0, WARM_UP_RECORDS), { ...options, rate: 0, onOutcome: () => {} });
    const light = await replaySlowly(clients, records, options);
    signal.throwIfAborted();
    testbed.requireRunning();
    return lightLoadOf(light);
  } finally {
    await testbed.stop();
  }
}
