/** The receiving process of the benchmark. It sends its contacts to the parent, and then a receipt at the end of each turn. */
import { type Contact, cpuUs, END_BYTES, NAMES, TRANSPORTS } from './transports.ts';

export interface Receipt {
  readonly bytes: number;
  /** CPU time since the previous receipt. */
  readonly cpuUs: number;
}

let bytes = 0;
let lastUs = cpuUs();

function onMessage({ length }: Uint8Array): void {
  if (length !== END_BYTES) {
    bytes += length;
    return;
  }
  const nowUs = cpuUs();
  process.send!({ bytes, cpuUs: nowUs - lastUs } satisfies Receipt);
  [bytes, lastUs] = [0, nowUs];
}

const contacts: Contact[] = await Promise.all(NAMES.map((name) => TRANSPORTS[name].listen(onMessage)));
process.send!(contacts);
process.on('disconnect', () => process.exit());
