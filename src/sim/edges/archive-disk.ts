import type { ArchiveDisk } from '../../store/archive-disk.ts';

/** A file's content. `synced` is a copy of its last durable content, made when the file is first changed after a sync. */
interface File {
  bytes: Uint8Array;
  size: number;
  synced: Uint8Array | null;
}

/** The archive's files in memory. In a crash, each file and the directory may fall back to their last synced state. */
export class SimArchiveDisk implements ArchiveDisk {
  #files = new Map<string, File>();
  #syncedFiles = new Map<string, File>();
  readonly #wait: () => Promise<void>;

  /** `wait` resolves when a sync has taken its time, and never if the process dies first. */
  constructor(wait: () => Promise<void> = async () => undefined) {
    this.#wait = wait;
  }

  names(): string[] {
    return [...this.#files.keys()];
  }

  size(name: string): number {
    return this.#files.get(name)?.size ?? 0;
  }

  read(name: string, position: number, into: Uint8Array): boolean {
    const file = this.#files.get(name);
    if (file === undefined || position + into.length > file.size) return false;
    into.set(file.bytes.subarray(position, position + into.length));
    return true;
  }

  write(name: string, position: number, bytes: Uint8Array): void {
    this.#resized(name, Math.max(this.size(name), position + bytes.length)).bytes.set(bytes, position);
  }

  truncate(name: string, size: number): void {
    this.#resized(name, size).bytes.fill(0, size);
  }

  rename(from: string, to: string): void {
    this.#files.set(to, this.#files.get(from)!);
    this.#files.delete(from);
  }

  remove(name: string): void {
    this.#files.delete(name);
  }

  release(): void {}

  async sync(): Promise<void> {
    const files = new Map(this.#files);
    const contents = [...files.values()].filter(({ synced }) => synced).map((file) => [file, contentOf(file)] as const);
    await this.#wait();
    this.#syncedFiles = files;
    for (const [file, content] of contents) {
      file.synced = Buffer.compare(content, file.bytes.subarray(0, file.size)) === 0 ? null : content;
    }
  }

  close(): void {}

  /** Loses changes that were not synced. `survives` is asked for the directory and for each changed file. */
  crash(survives: () => boolean): void {
    if (!survives()) this.#files = new Map(this.#syncedFiles);
    for (const file of this.#files.values()) {
      if (file.synced !== null && !survives()) Object.assign(file, { bytes: file.synced, size: file.synced.length });
      file.synced = null;
    }
    this.#syncedFiles = new Map(this.#files);
  }

  /** Changes one bit of a file, also of its durable content. */
  flip(name: string, bit: number): void {
    const { bytes, synced } = this.#files.get(name)!;
    for (const each of [bytes, synced]) if (each !== null && bit >> 3 < each.length) each[bit >> 3]! ^= 1 << (bit & 7);
  }

  /** Copies the synced files. Returns the function that puts the copy back. */
  copy(): () => void {
    const copies = [...this.#syncedFiles].map(([name, file]) => [name, file.synced ?? contentOf(file)] as const);
    return () => {
      this.#files = new Map(
        copies.map(([name, bytes]) => [name, { bytes: bytes.slice(), size: bytes.length, synced: null }]),
      );
      this.#syncedFiles = new Map(this.#files);
    };
  }

  /** Loses all files. */
  lose(): void {
    this.#files = new Map();
    this.#syncedFiles = new Map();
  }

  #resized(name: string, size: number): File {
    const file = this.#files.getOrInsertComputed(name, () => ({ bytes: new Uint8Array(0), size: 0, synced: null }));
    file.synced ??= contentOf(file);
    if (size > file.bytes.length) {
      const bytes = new Uint8Array(2 * size);
      bytes.set(file.bytes);
      file.bytes = bytes;
    }
    file.size = size;
    return file;
  }
}

function contentOf({ bytes, size }: File): Uint8Array {
  return bytes.slice(0, size);
}
