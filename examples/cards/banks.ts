/** Four banks catch what none of them sees alone: a terminal that another bank has reported, and a card that pays at all of them at once. */
import { fileURLToPath } from 'node:url';
import { startTestNetwork } from 'photon-quasar/testing';

// Each validator adds the windows to every payment as fields, and its rules read them. In a real network, both are in config.yaml.
const network = await startTestNetwork({
  consensus: 3,
  windows: [fileURLToPath(new URL('windows.json', import.meta.url))],
  rules: {
    card: [
      { when: 'terminal_reported_14d > 0', verdict: 'reject', reason: 'A member has reported this terminal.' },
      { when: 'customer_count_1h > 8', verdict: 'reject', reason: 'This card has paid too often.' },
      { otherwise: 'approve' },
    ],
  },
});
const banks = [0, 1, 2, 3].map((index) => network.node(index));
const [alice, bob] = [network.node(0), network.node(1)];

let payments = 0;
function payment(customer: string, terminal: string) {
  payments += 1;
  return { kind: 'card', key: `payment-${payments}`, data: { customer, terminal, amount: 5 + ((payments * 37) % 90) } };
}

// A generated day: 40 customers pay at 10 terminals, each through its own bank.
const day = await Promise.all(
  Array.from({ length: 120 }, (_, i) =>
    banks[i % 4]!.propose(payment(`customer-${i % 40}`, `terminal-${(i * 7) % 10}`)),
  ),
);
console.log(`Approved: ${day.filter(({ act }) => act === 'YES').length} of ${day.length} payments`);

/** Alice's customer disputes the first payment, which was at terminal-0. Resolves when every bank has her label. */
async function publish(label: 'reject' | 'approve'): Promise<void> {
  const { published } = await alice.report(day[0]!.id, label, { publish: true });
  await Promise.all(banks.map((bank) => bank.get(published[0]!, { timeout: 20_000 })));
}

async function payAtBob(terminal: string): Promise<void> {
  console.log(`  Bob's customer pays at ${terminal}: ${(await bob.propose(payment('customer-1', terminal))).decision}`);
}

await publish('reject');
console.log('Alice reports a payment at terminal-0 as fraud.');
await payAtBob('terminal-0');
await payAtBob('terminal-5');

await publish('approve');
console.log('Alice corrects her report.');
await payAtBob('terminal-0');

// No bank gets more than three of these payments.
const decisions = [];
for (let i = 0; i < 10; i++) decisions.push((await banks[i % 4]!.propose(payment('thief', `terminal-${i}`))).decision);
console.log(`A stolen card pays through all four banks. Payment ${decisions.indexOf('REJECTED') + 1} is rejected.`);
await network.stop();
