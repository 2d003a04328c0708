/** Compares hex texts with each other, and with whole numbers. Lists need this before the library of CEL is loaded. */

export const HEX = /^0x[\da-f]+$/i;
/** A whole number of up to 256 bits. With a leading zero, it may be an id or bytes. */
const WHOLE = /^(?:0|[1-9]\d{0,77})$/;
/** The same in hex, with any leading zeros. */
const HEX_NUMBER = /^0x(?:0*[1-9a-f][\da-f]{0,63}|0+)$/i;

/** Leading zeros count between bytes, because `0x00d0e30db0` does not call `0xd0e30db0`. An odd count of digits can only be a number. */
export function sameHex(left: string, right: string): boolean {
  const mayBeBytes = left.length % 2 === 0 && right.length % 2 === 0;
  return (!mayBeBytes || left.length === right.length) && orderOfHex(left, right) === 0;
}

/** Of two equal values: true if they are equal only by the meaning of a hex text. */
export function isRespeltHex(left: unknown, right: unknown): boolean {
  return left !== right && (isHex(left) || isHex(right));
}

const isHex = (value: unknown): boolean => typeof value === 'string' && HEX.test(value);

/** True if one value is a hex text, and both are ordered as numbers. */
export function isHexOrder(values: readonly unknown[]): boolean {
  return values.some(isHex) && values.every((each) => typeof each !== 'string' || HEX.test(each) || WHOLE.test(each));
}

/** The other usual spellings of a whole number that is written in decimal or in hex. */
export function otherBasesOf(id: string): string[] {
  if (!WHOLE.test(id) && !HEX_NUMBER.test(id)) return [];
  const number = BigInt(id);
  return [String(number), `0x${number.toString(16)}`].filter(
    (each) => each !== id && (isHexAndWhole(each, id) || sameHex(each, id)),
  );
}

export function isHexAndWhole(left: string, right: string): boolean {
  return (HEX.test(left) && WHOLE.test(right)) || (HEX.test(right) && WHOLE.test(left));
}

/** The exact order of numbers, and of texts that spell whole numbers. */
export function orderOfHex(left: string | number | bigint, right: string | number | bigint): number {
  const one = typeof left === 'string' ? BigInt(left) : left;
  const other = typeof right === 'string' ? BigInt(right) : right;
  return Number(one > other) - Number(one < other);
}
