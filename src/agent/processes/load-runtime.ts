/** Loads ONNX Runtime into the child process. Both builds have the same interface. */
import { readFile } from 'node:fs/promises';
import type * as Ort from 'onnxruntime-web';
import { type RuntimeKind, WASM_RUNTIME_FILES, WASM_RUNTIME_FOLDER } from '../runtime.ts';

export interface Runtime {
  readonly ort: Pick<typeof Ort, 'InferenceSession' | 'Tensor'>;
  /** The error of the native build, if it was tried and did not load. */
  readonly nativeError?: string;
}

/** The name is a variable, so that the package compiles where npm has left out this optional dependency. */
const NATIVE_PACKAGE: string = 'onnxruntime-node';

export async function loadRuntime(first: RuntimeKind): Promise<Runtime> {
  if (first === 'wasm') return { ort: await loadWasm() };
  try {
    return { ort: await import(NATIVE_PACKAGE) };
  } catch (error) {
    return { ort: await loadWasm(), nativeError: error instanceof Error ? error.message : String(error) };
  }
}

async function loadWasm(): Promise<Runtime['ort']> {
  const urlOf = (name: string): URL => new URL(name, WASM_RUNTIME_FOLDER);
  const ort: typeof Ort = await import(urlOf(WASM_RUNTIME_FILES.api).href);
  ort.env.wasm.numThreads = 1;
  ort.env.wasm.wasmPaths = { mjs: urlOf(WASM_RUNTIME_FILES.loader).href };
  ort.env.wasm.wasmBinary = await readFile(urlOf(WASM_RUNTIME_FILES.binary));
  return ort;
}
