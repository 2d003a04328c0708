/** Recognises the files of LightGBM and XGBoost by their content, because both libraries save under any name. A forest begins with its type. */
import { open, stat } from 'node:fs/promises';

const HEAD_BYTES = 16_384;

/** Each form by the beginning of its file, without zero bytes and a byte order mark. */
const FORMS = {
  lightgbm: /^tree[ \t\r]*\n\w+=|^(?:[ -~]*\r?\n)+tree\r?\nversion=/,
  xgboost:
    /^\s*\{\s*(?:"version"\s*:\s*\[[^\]]*\]\s*,\s*)?"learner"\s*:\s*\{|^\s*\{\s*".*"learner"\s*:\s*\{\s*"attributes"/s,
  ubjson: /^\{[LlIiU].+learner\{/s,
  forest: /^\s*\{\s*"type"\s*:\s*"forest"/,
  dump: /^\s*(?:\{\s*"name"\s*:\s*"tree"\s*,\s*"version"|\[\s*\{\s*"nodeid"|booster\[0\])/,
  pickle: /^\x80[^\w\s][\x95c]|^binf/,
  // The compressors of joblib: zlib, gzip, bzip2, xz, lzma and lz4.
  packed: /^(?:x[\cA^\x9c\xda]|[^ -~]\x8b|BZh\d|\xfd7zXZ|\].\xff{8}|\cD"M\cX)/s,
} as const;

/** Undefined for any other file, and for one that is missing. */
export async function treeFormOf(file: string): Promise<keyof typeof FORMS | undefined> {
  if (!(await stat(file).catch(() => undefined))?.isFile()) return undefined;
  const handle = await open(file);
  const { buffer, bytesRead } = await handle.read(Buffer.alloc(HEAD_BYTES)).finally(() => handle.close());
  return formOf(buffer.subarray(0, bytesRead));
}

export function formOf(bytes: Uint8Array): keyof typeof FORMS | undefined {
  const head = Buffer.from(bytes.subarray(0, HEAD_BYTES)).toString('latin1').replaceAll('\0', '');
  const text = head.replace(/^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)/, '');
  return (Object.keys(FORMS) as (keyof typeof FORMS)[]).find((form) => FORMS[form].test(text));
}
