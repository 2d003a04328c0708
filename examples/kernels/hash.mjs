// `sha3_256` hashes its arguments as one message (FIPS 202). `sha3_256Each` hashes many short items with a common prefix in one call.
import { openKernels } from 'photon-quasar/wasm';

const { sha3_256, sha3_256Each, shake256 } = await openKernels();
const utf8 = (text) => new TextEncoder().encode(text);
const hex = (bytes) => Buffer.from(bytes).toString('hex');

console.log(hex(sha3_256(utf8('a'), utf8('bc')))); // 3a985da74fe225b2045c172d6bd390bd855f086e3e9d525b46bfe24511431532
const digests = sha3_256Each(utf8('a'), [utf8('bc'), utf8('bd')]);
console.log(hex(digests[0]) === hex(sha3_256(utf8('abc')))); // true
console.log(hex(shake256(16, utf8('abc')))); // 483366601360a8771c6863080cc4114d
