/** The folder of the runs. A system may need a second to free a gigabyte, and does that in the call that gives up the file's last use. */
import { close, openSync } from 'node:fs';
import { join } from 'node:path';
import { ArchiveDirectory } from '../../../store/archive-disk.ts';
import { storageError } from '../../../store/durable-file.ts';

/** From this size on, a removed file is freed in the thread pool. */
export const LARGE_RUN_BYTES = 4 * 1024 * 1024;

export class RunDirectory extends ArchiveDirectory {
  readonly #directory: string;
  /** One file is freed after the other, so that the syncs of the node's log find a free thread. */
  #freed: Promise<unknown> = Promise.resolve();

  constructor(directory: string) {
    super(directory);
    this.#directory = directory;
  }

  override remove(name: string): void {
    if (this.size(name) >= LARGE_RUN_BYTES) this.#holdOpen(join(this.#directory, name));
    super.remove(name);
  }

  #holdOpen(path: string): void {
    try {
      const fd = openSync(path, 'a');
      // Nothing is written through this descriptor, so an error of its closing loses nothing.
      this.#freed = this.#freed.then(() => new Promise((resolve) => close(fd, resolve)));
    } catch (cause) {
      throw storageError(cause, path, 'delete');
    }
  }
}
