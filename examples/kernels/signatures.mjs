// The verifier checks ML-DSA-65 signatures (FIPS 204), and never throws on invalid input.
import { ml_dsa65 } from '@noble/post-quantum/ml-dsa.js';
import { openKernels } from 'photon-quasar/wasm';

const { publicKey, secretKey } = ml_dsa65.keygen();
const message = new TextEncoder().encode('pay 100 to bob');
const context = new TextEncoder().encode('example/1');
const signature = ml_dsa65.sign(message, secretKey, { context });

const verifier = (await openKernels()).createVerifier({ maxKeys: 16 });
console.log(verifier.verify(publicKey, message, context, signature)); // true
signature[0] ^= 1;
console.log(verifier.verify(publicKey, message, context, signature)); // false
