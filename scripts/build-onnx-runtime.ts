/** Copies the WebAssembly build of ONNX Runtime to build/onnxruntime, with its licence and notices. */
import { cpSync } from 'node:fs';
import { WASM_RUNTIME_FILES, WASM_RUNTIME_FOLDER } from '../src/agent/runtime.ts';

const TARGET = new URL('../build/onnxruntime/', import.meta.url);

// The npm package has neither file. They are from the Python package of the same version.
cpSync(new URL('onnxruntime-licence', import.meta.url), TARGET, { recursive: true });
for (const name of Object.values(WASM_RUNTIME_FILES)) cpSync(new URL(name, WASM_RUNTIME_FOLDER), new URL(name, TARGET));
