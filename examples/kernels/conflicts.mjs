// A proposal claims keys of 32 bytes. It gets all of them or none, and holds them until it expires.
import { openKernels } from 'photon-quasar/wasm';

const seed = crypto.getRandomValues(new Uint8Array(16));
const claims = (await openKernels()).createConflictSet({ maxKeys: 1000, seed });
const key = (byte) => new Uint8Array(32).fill(byte);

// Three proposals claim keys {1}, {1, 2} and {3}, each until time 5000.
const keys = Uint8Array.of(...key(1), ...key(1), ...key(2), ...key(3));
const taken = claims.claim(keys, Uint32Array.of(1, 2, 1), Float64Array.of(5000, 5000, 5000));
console.log([...taken]); // [ 1, 0, 1 ]
console.log(claims.has(key(2)), claims.size); // false 2
console.log(claims.expire(5001), claims.size); // 2 0
