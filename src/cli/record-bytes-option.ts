import { DEFAULT_RECORD_BYTES, MAX_RECORD_BYTES } from '../protocol/constants.ts';
import { integer } from './options.ts';

/** The size of records in a new network: flags, help text and parser, as `Command.option` takes them. */
export const RECORD_BYTES_OPTION = [
  '--max-record-bytes <n>',
  `largest record of a new network, up to ${MAX_RECORD_BYTES}; it can never be changed; default: ${DEFAULT_RECORD_BYTES}`,
  integer('max-record-bytes', DEFAULT_RECORD_BYTES, MAX_RECORD_BYTES),
] as const;
