// `aggregate` combines the gradients of all members, of which some may be hostile. `encode` gives a gradient its bytes in the protocol.
import { openKernels } from 'photon-quasar/wasm';

const aggregator = (await openKernels()).createAggregator({ parameters: 2, maxGradients: 4 });
const honest = [Float32Array.of(1, 2), Float32Array.of(1.25, 2), Float32Array.of(1, 2.25)];
const hostile = Float32Array.of(-1e9, 1e9);
const aggregate = aggregator.aggregate([hostile, ...honest], 1);
console.log([...aggregate].map((value) => value.toFixed(2))); // [ '1.08', '2.08' ]

const code = aggregator.encode(aggregate);
console.log(code.length, [...aggregator.decode(code)]); // 3 [ 1.09375, 2.09375 ]
