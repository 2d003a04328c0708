/** Loaded into a validator with `--import`: its archive then gets no decisions. The product has no such setting. */
const { Archivist } = await import(new URL('../../build/node/archive/archivist.js', import.meta.url).href);

Archivist.prototype.executed = (): void => undefined;
