/** `pq version`: the versions of package, protocol and runtime, the hash of the core, and the kernels in use (`src/kernels/fastest.ts`). */
import type { Command } from 'commander';
import { mlDsa } from '../../crypto/mldsa.ts';
import { loadKernels, wasmHash } from '../../kernels/load.ts';
import { packageVersion } from '../../node/version.ts';
import { PROTOCOL_VERSION } from '../../protocol/version.ts';

export function addVersionCommand(program: Command): void {
  program
    .command('version')
    .description(
      'print the versions of the package, the protocol and the runtime, and the SHA-256 of the WebAssembly core',
    )
    .option('--json', 'print one JSON object')
    .action((options: { json?: boolean }) => {
      const version = {
        version: packageVersion(),
        protocol: PROTOCOL_VERSION,
        wasmSha256: wasmHash(),
        kernels: loadKernels().name,
        node: process.version,
        mlDsa: mlDsa.name,
      };
      const lines = [
        `photon-quasar ${version.version}, protocol version ${version.protocol}`,
        `wasm core ${version.wasmSha256}, kernels here: ${version.kernels}`,
        `node ${version.node}, ML-DSA-65 by ${version.mlDsa === 'native' ? 'OpenSSL (node:crypto)' : '@noble/post-quantum'}`,
      ];
      process.stdout.write(`${options.json === true ? JSON.stringify(version, null, 2) : lines.join('\n')}\n`);
    });
}
