import { createServer } from 'node:net';
import { type Endpoint, requireEndpoint } from '../../qzmq/endpoint.ts';

/** The setting `listen`, or else the port of the validator's own address on all interfaces: IPv4, and IPv6 where the system has it. */
export async function listenAddress(setting: string | undefined, ownAddress: string): Promise<Endpoint> {
  if (setting !== undefined) return requireEndpoint(setting);
  return { host: (await hasIpv6()) ? '::' : '0.0.0.0', port: requireEndpoint(ownAddress).port };
}

function hasIpv6(): Promise<boolean> {
  const server = createServer();
  return new Promise((resolve) => {
    server.once('error', () => resolve(false));
    server.listen({ host: '::', port: 0 }, () => server.close(() => resolve(true)));
  });
}
