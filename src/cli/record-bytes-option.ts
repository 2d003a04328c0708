import { DEFAULT_RECORD_BYTES, MAX_RECORD_BYTES } from '../protocol/constants.ts';
import { integer } from './options.ts';

/** The size of records in a new network: flags, help text and parser, as `Command.option` takes them. */
export const RECORD_BYTES_OPTION = [
  '--max-record-bytes <n>',
  `largest record of a new network, up to ${MAX_RECORD_BYTES}; an amendment can raise it; default: ${DEFAULT_RECORD_BYTES}`,
  integer('max-record-bytes', DEFAULT_RECORD_BYTES, MAX_RECORD_BYTES),
] as const;

/** The same flag for commands that judge a table without a network. */
export const ASSUMED_RECORD_BYTES_OPTION = [
  RECORD_BYTES_OPTION[0],
  `largest record that your network takes; default: ${DEFAULT_RECORD_BYTES}`,
  RECORD_BYTES_OPTION[2],
] as const;
