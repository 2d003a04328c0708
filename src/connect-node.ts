/** `connect` as Node.js has it. A browser can neither read a profile nor choose the certificates that it trusts. */
import type { Connection } from './client/http/connection.ts';
import { fetchOfProfile, type Profile, readProfile } from './client/http/profile.ts';
import { PqError } from './common/errors.ts';
import { type ConnectOptions, connect as connectUrls } from './connect.ts';

/**
 * Connects to a network through the API of one or more of its nodes, such as `http://127.0.0.1:8101`. Records go only to the first URL,
 * which should be your own member's. When a node does not answer a read, the connection asks the next one.
 *
 * `{ profile }` names the file of `pq clients add --out`, or holds its parsed content. It takes the place of the URL and of the options
 * `token` and `genesis`. The connection then trusts only the profile's certificate, unless you give your own `fetch`.
 *
 * Throws `CLIENT_PROFILE`, and the errors of `connect` in `photon-quasar/connect`.
 *
 * @example
 * const network = await connect(['http://127.0.0.1:8101', 'http://127.0.0.1:8102']);
 * const { accepted, decision } = await network.propose({ kind: 'loan', data: { amount: 5000 } });
 */
export async function connect(
  urls: string | readonly string[] | { readonly profile: string | Profile },
  options: ConnectOptions = {},
): Promise<Connection> {
  if (typeof urls !== 'object' || urls === null || !('profile' in urls)) return connectUrls(urls, options);
  if (Object.keys(urls).length > 1 || (options.token ?? options.tokens ?? options.genesis) !== undefined) {
    const message =
      'A profile has the URL, the token and the genesis document. Give other options after it: connect({ profile }, options).';
    throw new PqError('CLIENT_PROFILE', message);
  }
  const profile = readProfile(urls.profile);
  const fetch = options.fetch ?? fetchOfProfile(profile);
  return connectUrls(profile.url, {
    ...options,
    token: profile.token,
    genesis: profile.genesis,
    ...(fetch && { fetch }),
  });
}
