/** DNS queries against the services process of a master. */
import { Resolver } from 'node:dns/promises';
import type { Daemon } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { API_POLL, waitForDnsPort } from './services-fixture.js';

export async function resolverOf(master: Daemon): Promise<Resolver> {
  const resolver = new Resolver({ timeout: 10_000, tries: 3 });
  resolver.setServers([`127.0.0.1:${await waitForDnsPort(master)}`]);
  return resolver;
}

/** Returns the sorted ports of the SRV records of `name`, or the error code if there are none. */
export function portsOf(resolver: Resolver, name: string): Promise<string> {
  return resolver.resolveSrv(name).then(
    (records) => String(records.map(({ port }) => port).sort()),
    ({ code }: NodeJS.ErrnoException) => String(code),
  );
}

/** Waits until `portsOf` returns `ports` for every resolver. */
export function waitForPorts(resolvers: readonly Resolver[], name: string, ports: string): Promise<unknown> {
  return Promise.all(
    resolvers.map((resolver) =>
      until(`${name} is ${ports}`, async () => (await portsOf(resolver, name)) === ports, {
        ...API_POLL,
        explain: () => portsOf(resolver, name),
      }),
    ),
  );
}
