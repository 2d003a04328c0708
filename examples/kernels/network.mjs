// A network has dense layers with ReLU between them, and one logit as output. Without a hidden layer it is logistic regression.
// The weights are one vector: for each layer, the weights of each output in turn, and then the biases.
import { openKernels } from 'photon-quasar/wasm';

const network = (await openKernels()).createNetwork({ inputs: 2, hidden: [], maxRows: 64 });
const weights = Float32Array.of(1, -2, 0.5);
console.log(network.parameters, [...network.logits(weights, Float32Array.of(3, 1))]); // 3 [ 1.5 ]

// At a logit of 0 the loss is ln 2, and the error is half of the input.
const batch = { inputs: Float32Array.of(2, 1.25), targets: Float32Array.of(1) };
const { loss, gradient } = network.gradient(weights, batch);
console.log(loss.toFixed(4), [...gradient]); // 0.6931 [ -1, -0.625, -0.5 ]
