/** A record on one line, for people. */
import { escapeControls } from '../../api/escape.ts';
import { DEFAULT_RECORD_BYTES } from '../../protocol/constants.ts';

/** The characters that stay at each end of a large record. Its key and kind come last. */
const SHOWN_LENGTH = 200;

export function recordLine(json: string): string {
  const bytes = Buffer.byteLength(json);
  if (bytes <= DEFAULT_RECORD_BYTES) return escapeControls(json);
  const ends = `${json.slice(0, SHOWN_LENGTH)} … ${json.slice(-SHOWN_LENGTH)}`;
  return `${escapeControls(ends)} (${bytes} bytes: --json prints the whole record)`;
}
