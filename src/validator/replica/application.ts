/** The interface between a replica and a user's state machine. */
import type { JsonObject } from '../../app/record-format.ts';

/** The records that an application executes at once. Every member gets the same blocks. */
export interface ApplicationBlock {
  /** Counts from 1, without gaps. */
  readonly height: number;
  /** The agreed time, in milliseconds since 1970. It never goes back. */
  readonly timeMs: number;
  /** At most 1 000 accepted records, or about 32 MiB of large ones, in their final order. There may be none. */
  readonly records: readonly { readonly id: string; readonly key?: string; readonly data: JsonObject }[];
}

/** The state of an application after a block. */
export interface ApplicationState {
  readonly height: number;
  /** Any text of at most 256 characters. */
  readonly hash: string;
  /** The cursor up to which all accepted records are executed. */
  readonly through: string;
}

/** A state machine that a `Replica` runs. */
export interface Application {
  /** The height of the last stored block, and the hash after it. A new application has the height 0. */
  info(): Omit<ApplicationState, 'through'> | Promise<Omit<ApplicationState, 'through'>>;
  /** Stores the new state and the height in one transaction, and returns the hash. It must be deterministic, and must not throw on bad data. */
  execute(block: ApplicationBlock): string | Promise<string>;
}
