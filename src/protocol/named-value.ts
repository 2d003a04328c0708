/** Reads named values in the data of a proposal, for this node's models and for shared models. */

/** The value at a path, such as `applicant`, `risk`; undefined if there is none. */
export function namedValue(data: unknown, path: readonly string[]): unknown {
  let value = data;
  for (const name of path) {
    if (typeof value !== 'object' || value === null) return undefined;
    const inner: unknown = (value as Readonly<Record<string, unknown>>)[name];
    if (inner === undefined || !hasValue(value, name)) return undefined;
    value = inner;
  }
  return value;
}

/** True for properties of the object itself, and for getters of its class. False for properties that every object has, such as `constructor`. */
function hasValue(value: object, name: string): boolean {
  if (Object.hasOwn(value, name)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null || prototype === Object.prototype) return false;
  return Object.getOwnPropertyDescriptor(prototype, name)?.get !== undefined;
}
