/** The version of the protocol. It is in the genesis document, and so in the chain id, in every block header, and in the store of every node. */
import { PqError } from '../common/errors.ts';

/** The one version that this program speaks. */
export const PROTOCOL_VERSION = 2;

/** Throws `code` for a header that is not of the version of its chain. `what`: as for {@link requireVersion}. */
export function requireChainVersion(
  version: number,
  chain: { readonly version: number },
  code: string,
  what: string,
): void {
  if (version === chain.version) return;
  const message = `${what} is of protocol version ${version}, and this chain has version ${chain.version}: verify it with the genesis document of its own network.`;
  throw new PqError(code, message, { version, expected: chain.version });
}

/** Throws `code` for another version. `what`: the subject of the message, with a capital letter; `remedy`: what the reader should do. */
export function requireVersion(version: number, code: string, what: string, remedy: string): void {
  if (version === PROTOCOL_VERSION) return;
  const message = `${what} is of protocol version ${version}; this program speaks version ${PROTOCOL_VERSION}: ${remedy}.`;
  throw new PqError(code, message, { version, expected: PROTOCOL_VERSION });
}
