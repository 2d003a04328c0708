// The tally stores one opinion for each author and open proposal, and counts them by stake.
import { openKernels, TALLY } from 'photon-quasar/wasm';

const options = { stakes: [1, 1, 1, 1], requiredVotes: 3, validity: 2, maxOpen: 100 };
const tally = (await openKernels()).createTally(options);
const slots = Int32Array.of(tally.open(), tally.open());

// Everybody approves the first proposal; authors 2 and 3 reject the second: bit 1 of their list.
const none = new Uint8Array(0);
const rejects = Uint8Array.of(0b10);
tally.apply([
  { author: 0, confidence: 9000, slots, rejects: none, abstains: none },
  { author: 1, confidence: 8000, slots, rejects: none, abstains: none },
  { author: 2, confidence: 9500, slots, rejects, abstains: none },
  { author: 3, confidence: 9900, slots, rejects, abstains: none },
]);
const [first, second] = tally.evaluate(slots);
console.log(first === TALLY.APPROVED, second === TALLY.REJECTED); // true true
console.log(tally.confidence(slots[0], 1)); // 9000
console.log(tally.stakes(slots[1])); // { approve: 2, reject: 2, abstain: 0 }
