/** Shorter buffers are left to the garbage collector. */
const FREED_BYTES_MIN = 16 * 1024;

/**
 * Frees the memory of a long buffer that nobody reads again, unless it shares that memory. Otherwise a stream of long messages makes the
 * garbage collector run all the time, and each message goes to memory that is not in the processor's cache.
 */
export function free({ buffer, length }: Uint8Array): void {
  if (length >= FREED_BYTES_MIN && length === buffer.byteLength) (buffer as ArrayBuffer).transfer(0);
}
