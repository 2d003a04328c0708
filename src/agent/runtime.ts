/**
 * Chooses the build of ONNX Runtime. The native one is faster for large models, but it is an optional dependency: npm leaves it out when its install
 * script fails, and it has no binary for some systems. The package has the WebAssembly build for these cases.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { PqError } from '../errors.ts';

export type RuntimeKind = 'native' | 'wasm';

/** The files of `onnxruntime-web` that run models on a processor. The build copies them, because the whole package is ten times as large. */
export const WASM_RUNTIME_FILES = {
  api: 'ort.wasm.min.mjs',
  loader: 'ort-wasm-simd-threaded.mjs',
  binary: 'ort-wasm-simd-threaded.wasm',
} as const;

/** The folder of these files: the development dependency when this file is TypeScript, and the copy after a build. */
export const WASM_RUNTIME_FOLDER = new URL(
  import.meta.url.endsWith('.ts') ? '../../node_modules/onnxruntime-web/dist/' : '../onnxruntime/',
  import.meta.url,
);

/** Longest part of a loader's error that is shown. */
const MAX_REASON = 200;

let hasFallenBack = false;

/**
 * Returns the build that a new child process should try first. `PQ_ONNX_RUNTIME=wasm` chooses WebAssembly. Call it before a model is
 * needed. Throws `MODEL_RUNTIME` if neither build is there, or for another value of the variable.
 */
export function requireModelRuntime(): RuntimeKind {
  const chosen = process.env.PQ_ONNX_RUNTIME ?? '';
  if (chosen !== '' && chosen !== 'wasm')
    throw new PqError('MODEL_RUNTIME', 'Set PQ_ONNX_RUNTIME to wasm, or not at all.', { PQ_ONNX_RUNTIME: chosen });
  const isNativeWanted = chosen === '' && !hasFallenBack;
  if (isNativeWanted && isNativeInstalled()) return 'native';
  if (!Object.values(WASM_RUNTIME_FILES).every((name) => existsSync(new URL(name, WASM_RUNTIME_FOLDER))))
    throw new PqError('MODEL_RUNTIME', 'The files of ONNX Runtime are missing: install photon-quasar again.');
  if (isNativeWanted) noteFallback('is not installed; install photon-quasar again with `--ignore-scripts`');
  return 'wasm';
}

/** Makes later children use WebAssembly, and says so once. `reason` follows the name of the native package. */
export function noteFallback(reason: string): void {
  if (hasFallenBack) return;
  hasFallenBack = true;
  const line = reason.split('\n', 1)[0]!.slice(0, MAX_REASON);
  process.stderr.write(
    `warn MODEL_WASM: ONNX models run on WebAssembly, which can be slower: onnxruntime-node ${line}\n`,
  );
}

function isNativeInstalled(): boolean {
  try {
    createRequire(import.meta.url).resolve('onnxruntime-node');
    return true;
  } catch {
    return false;
  }
}
