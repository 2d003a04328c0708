/** Without TLS, a token or a key may go only to this machine. An operator whose proxy or service mesh encrypts can allow more. */

export function isLoopback(host: string): boolean {
  return /^(?:localhost|127(?:\.\d{1,3}){3}|\[?::1\]?)$/i.test(host);
}

/** True if requests to this URL cross the network readable. A wildcard address means this machine. */
export function isReadableOnTheWay({ protocol, hostname }: URL): boolean {
  return protocol === 'http:' && !isLoopback(hostname) && hostname !== '0.0.0.0' && hostname !== '[::]';
}

/** The switch `plainHttp`, or else the variable `PQ_PLAIN_HTTP`. A browser has no variables. */
export function allowsPlainHttp(plainHttp?: boolean): boolean {
  const globals = globalThis as { readonly process?: { readonly env: Readonly<Record<string, string | undefined>> } };
  return plainHttp ?? /^(?:true|1)$/i.test(globals.process?.env.PQ_PLAIN_HTTP ?? '');
}
