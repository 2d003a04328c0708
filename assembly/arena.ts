// Memory of one instance above the static regions. It is handed out from a rising top and never given back. A region that becomes
// too small moves to one twice as large, so the abandoned regions take less memory than those in use.
// Each kernel object is an instance of its own, and dropping it frees all its memory. So no allocator or collector is needed.

const PAGE_BITS: usize = 16;
/** Highest address of the top. It keeps all addresses below 4 GiB, and no kernel needs more. */
const TOP_MAX: u64 = 0xfff00000;

let top: usize = 0;

/** First byte that no static region uses. */
export function heapBase(): usize {
  return (__heap_base + 63) & ~63;
}

/** Allocates `bytes` of zeros, aligned to a cache line. Returns 0 when there is no more memory. The host must renew its views afterwards. */
export function alloc(bytes: u64): usize {
  if (top == 0) top = heapBase();
  const end: u64 = (<u64>top + bytes + 63) & ~63;
  if (end > TOP_MAX) return 0;
  const have: u64 = <u64>memory.size() << PAGE_BITS;
  if (end > have && memory.grow(<i32>((end - have + 0xffff) >> PAGE_BITS)) < 0) return 0;
  const start = top;
  top = <usize>end;
  return start;
}

/** Allocates a region of `bytes`, and copies the `used` bytes at `from` to its beginning. Returns 0 without memory. */
export function regrow(from: usize, used: usize, bytes: u64): usize {
  const to = alloc(bytes);
  if (to != 0 && used != 0) memory.copy(to, from, used);
  return to;
}

let staging: usize = 0;
let stagingBytes: usize = 0;

/** Returns a region of at least `bytes` for the input and output of one call, or 0 without memory. The next call may get the same region. */
export function stage(bytes: u64): usize {
  if (staging != 0 && bytes <= <u64>stagingBytes) return staging;
  const room = max(bytes, 2 * <u64>stagingBytes);
  const region = alloc(room);
  if (region == 0) return 0;
  staging = region;
  stagingBytes = <usize>room;
  return staging;
}
