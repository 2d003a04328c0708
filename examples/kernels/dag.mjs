// The DAG stores blocks, each with a round, an author and parents. `decide` applies Mysticeti's commit rule to the leaders that you
// name. `linearize` orders the history of a committed leader.
import { openKernels } from 'photon-quasar/wasm';

const dag = (await openKernels()).createDag({ stakes: [1, 1, 1, 1], quorum: 3, maxBlocks: 1000 });
let parents = [];
for (let round = 1; round <= 3; round++) {
  const previous = parents;
  parents = [0, 1, 2, 3].map((author) => {
    const digest = new Uint8Array(32).fill(16 * round + author);
    return dag.insert(round, author, digest, previous);
  });
}

// One leader slot a round, of rounds 1 to 3: authors 2, 0 and 1. The first is decided, the others are not yet.
const [slot, ...others] = dag.decide(1, 0, [2, 0, 1], 1);
console.log(slot.round, slot.author, slot.status); // 1 2 commit
console.log(others.length); // 0
console.log(dag.linearize(slot.block, 0).length); // 1
console.log(dag.isCommitted(slot.block)); // true
