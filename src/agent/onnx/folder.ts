/** The files that belong to a model besides its graph: external data and the tokenizer. All of them count for the model's hash. */
import { realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type TensorProto, TensorProto_DataLocation } from 'onnx-buf';
import { PqError } from '../../common/errors.ts';
import { readBounded } from '../../disk/read-bounded.ts';
import { MAX_DATA_FILES, MAX_MODEL_BYTES } from '../limits.ts';
import { sha256 } from './parse.ts';

export const SHRINK_ADVICE = 'quantise or prune the model';

/**
 * SHA-256 of the model's file, if it has no other file. Otherwise SHA-256 of the hashes of all files in the order of reading, each in hex
 * and followed by a line feed.
 */
export function hashOfFiles(hashes: readonly string[]): string {
  return hashes.length === 1
    ? hashes[0]!
    : sha256(new TextEncoder().encode(hashes.map((hash) => `${hash}\n`).join('')));
}

/** Reads files from the folder of a model. Their names come from the model or its card, so they are not trusted. */
export class ModelFolder {
  readonly model: string;
  readonly #hashes: string[];
  /** The other files that were read, relative to the model's folder. */
  readonly names: string[] = [];

  /** `bytes`: the content of the model's file. */
  constructor(model: string, bytes: Uint8Array) {
    this.model = model;
    this.#hashes = [sha256(bytes)];
  }

  get sha256(): string {
    return hashOfFiles(this.#hashes);
  }

  /** Null if the folder has no such file. Throws `MODEL_EXTERNAL_DATA` if the name leads out of the folder, `MODEL_TOO_BIG`. */
  async read(given: string, limit: number, place: '.' | '..' = '.'): Promise<Uint8Array<ArrayBuffer> | null> {
    const name = given.replace(/^\.\//, '');
    if (/^\.{0,2}$|[/\\:\p{Cc}]/u.test(name)) throw this.#outside(given);
    const folder = join(dirname(this.model), place);
    const path = await realpath(join(folder, name)).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ELOOP' || error.code === 'ENAMETOOLONG') return null;
      throw error;
    });
    if (path === null) return null;
    // In the cache of Hugging Face and in volumes of Kubernetes, the model and its files are links into one other folder.
    const folders = [await realpath(folder), dirname(await realpath(this.model))];
    if (!folders.includes(dirname(path))) throw this.#outside(given);
    const bytes = await readBounded(path, limit, name.endsWith('.json') ? undefined : SHRINK_ADVICE);
    this.#hashes.push(sha256(bytes));
    this.names.push(join(place, name));
    return bytes;
  }

  /** Like {@link read}, and throws `MODEL_FILE_MISSING`. */
  async require(name: string, limit: number, place?: '.' | '..'): Promise<Uint8Array<ArrayBuffer>> {
    const bytes = await this.read(name, limit, place);
    if (bytes !== null) return bytes;
    const message = `${this.model} needs the file ${JSON.stringify(name)}: copy it into the folder of the model.`;
    throw new PqError('MODEL_FILE_MISSING', message, { file: name });
  }

  #outside(name: string): PqError {
    return new PqError(
      'MODEL_EXTERNAL_DATA',
      `${this.model} needs ${JSON.stringify(name)}, which is outside of its folder. Only files directly beside the model are read, and no links to other folders.`,
      { file: name },
    );
  }
}

const entryOf = ({ externalData }: TensorProto, key: string): string | undefined =>
  externalData.find((entry) => entry.key === key)?.value;

/**
 * Puts the data of external tensors into the tensors, so that the runtime never opens a file. Returns false if there are none.
 * `modelBytes`: the size of the model's own file. Throws `MODEL_EXTERNAL_DATA`, `MODEL_FILE_MISSING`, `MODEL_TOO_BIG`.
 */
export async function inlineExternalData(
  tensors: readonly TensorProto[],
  folder: ModelFolder,
  modelBytes: number,
): Promise<boolean> {
  const external = tensors.filter(
    ({ dataLocation, externalData }) => dataLocation === TensorProto_DataLocation.EXTERNAL || externalData.length > 0,
  );
  const byFile = Map.groupBy(external, (tensor) => entryOf(tensor, 'location') ?? '');
  if (byFile.size > MAX_DATA_FILES) {
    const message = `The model has more than ${MAX_DATA_FILES} files with data: save it with all_tensors_to_one_file=True.`;
    throw new PqError('MODEL_TOO_BIG', message, { files: byFile.size });
  }
  let [read, inlined] = [modelBytes, modelBytes];
  for (const name of [...byFile.keys()].sort()) {
    const data = await folder.require(name, MAX_MODEL_BYTES - read);
    read += data.length;
    for (const tensor of byFile.get(name)!) {
      tensor.rawData = partOf(data, tensor, name);
      tensor.dataLocation = TensorProto_DataLocation.DEFAULT;
      tensor.externalData = [];
      inlined += tensor.rawData.length;
    }
  }
  // Many tensors can name the same bytes of a small file.
  if (inlined > MAX_MODEL_BYTES) {
    const message = `With its data, the model has ${inlined} bytes, more than ${MAX_MODEL_BYTES}: ${SHRINK_ADVICE}.`;
    throw new PqError('MODEL_TOO_BIG', message, { size: inlined, limit: MAX_MODEL_BYTES });
  }
  return external.length > 0;
}

function partOf(data: Uint8Array<ArrayBuffer>, tensor: TensorProto, file: string): Uint8Array<ArrayBuffer> {
  const offset = Number(entryOf(tensor, 'offset') ?? 0);
  const length = Number(entryOf(tensor, 'length') ?? data.length - offset);
  if ([offset, length].every((size) => Number.isInteger(size) && size >= 0) && offset + length <= data.length)
    return data.subarray(offset, offset + length);
  throw new PqError(
    'MODEL_EXTERNAL_DATA',
    `The file ${file} does not contain the tensor ${JSON.stringify(tensor.name)}: copy the model and its data again, from one export.`,
    { tensor: tensor.name, file },
  );
}
