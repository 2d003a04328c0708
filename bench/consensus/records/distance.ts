/** Puts a distance between validators, with the proxy of the fault tests. */
import { Links } from '../../../test/faults/links.ts';
import { LinkProxy } from '../../../test/faults/proxy.ts';

/** Each of `ports` leads to the target at the same place, and delays both directions by half of a round trip. */
export function openDistance(
  ports: readonly number[],
  targets: readonly number[],
  roundTripMs: number,
): Promise<LinkProxy[]> {
  // All links are alike, so the proxies need not know who calls.
  const links = new Links(1);
  links.setAll({ delayMs: [roundTripMs / 2, roundTripMs / 2] });
  return Promise.all(
    ports.map((port, i) => LinkProxy.open({ port, target: targets[i]!, owner: 0, links, callerOf: () => 0 })),
  );
}
