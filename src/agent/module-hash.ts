/** The hash by which a policy names a module's function. */
import { hash } from 'node:crypto';

const pinned = new WeakMap<object, string>();

/** SHA-256 of the function's source text, in hex. */
export function hashOfModule(module: object): string {
  return pinned.get(module) ?? hash('sha256', String(module));
}

/** The text of a built-in module depends on the bundler, and a policy id must not. So such a module states its hash. */
export function withHash<Module extends object>(sha256: string, module: Module): Module {
  pinned.set(module, sha256);
  return module;
}

/** A function that throws once `signal` is aborted, and has the hash of the given one. Any other value is returned as it is. */
export function failingAfter<Given>(signal: AbortSignal | undefined, given: Given): Given {
  if (typeof given !== 'function') return given;
  return withHash(hashOfModule(given), (...values: unknown[]) => {
    signal?.throwIfAborted();
    return given(...values);
  }) as Given;
}
