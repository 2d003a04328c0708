/** The signer's record of the last header. Its file has the format of a validator's last-signed record, without commit votes. */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { equalBytes } from '../common/bytes.ts';
import { isPqError, PqError } from '../common/errors.ts';
import { replaceFile } from '../disk/replace-file.ts';
import type { BlockDigest, HeaderFields } from '../protocol/types.ts';
import { storageError, syncDirectory } from '../store/durable-file.ts';
import { firstSignedRecord, openSignedRecord, type SignedRecordFile } from '../store/signed-record.ts';

const RECORD = 'last-signed';
/** Marks a key that has signed no header. Only with this file is a record ever made. */
const NEVER_SIGNED = 'never-signed';

export class HeaderRecord {
  readonly #home: string;
  #file: SignedRecordFile;

  private constructor(home: string, file: SignedRecordFile) {
    this.#home = home;
    this.#file = file;
  }

  /** Marks the home of a new key. */
  static async create(home: string): Promise<void> {
    const text = 'The key of this signer has signed no header. The first header deletes this file.\n';
    replaceFile(join(home, NEVER_SIGNED), text);
  }

  /** Throws `SIGNER_RECORD_MISSING`, `SIGNED_RECORD_CORRUPT`. */
  static async open(home: string): Promise<HeaderRecord> {
    const path = join(home, RECORD);
    const file = await openSignedRecord(path);
    // An earlier process may have ended between making the record and deleting the mark.
    if (file.read() !== null) await removeMark(home);
    else if (!existsSync(join(home, NEVER_SIGNED))) {
      const message = `${path} is lost, so this key must not sign. Make another signer, and move the validator to it: pq keys rotate --signer.`;
      throw new PqError('SIGNER_RECORD_MISSING', message, { path });
    }
    return new HeaderRecord(home, file);
  }

  get hasSigned(): boolean {
    return this.#file.read() !== null;
  }

  /** True if half of the file cannot be read: see {@link SignedRecordFile.damaged}. */
  get isDamaged(): boolean {
    return this.#file.damaged;
  }

  /**
   * Resolves when the header is durable as the last one. The first header binds the key to its chain. Rejects with `SIGNER_REFUSED`, and
   * the errors of the disk. Calls must not overlap.
   */
  async advance({ chainId, epoch, round }: HeaderFields, digest: BlockDigest): Promise<void> {
    if (!this.hasSigned) await this.#begin(chainId);
    const last = this.#file.read()!;
    const refused = (reason: unknown): PqError =>
      new PqError(
        'SIGNER_REFUSED',
        `The signer refuses round ${round} of epoch ${epoch}: ${reason}. The validator runs twice, or its data/ is an old copy. Keep only the copy that signed last.`,
        { epoch, round },
      );
    if (!equalBytes(last.chainId, chainId)) throw refused('its key belongs to another chain');
    await this.#file.write({ ...last, epoch, round, digest }).catch((error: unknown) => {
      throw isPqError(error, 'SIGNED_RECORD_REGRESSION') ? refused(error.data.reason) : error;
    });
  }

  close(): Promise<void> {
    return this.#file.close();
  }

  /** The record appears whole or not at all. A part of one would count as damage, and end a key that has never signed. */
  async #begin(chainId: Uint8Array): Promise<void> {
    const path = join(this.#home, RECORD);
    try {
      replaceFile(path, firstSignedRecord(chainId), { mode: 0o600 });
      await removeMark(this.#home);
    } catch (cause) {
      throw isPqError(cause) ? cause : storageError(cause, path, 'create');
    }
    this.#file = await openSignedRecord(path);
  }
}

async function removeMark(home: string): Promise<void> {
  await rm(join(home, NEVER_SIGNED), { force: true });
  await syncDirectory(home);
}
