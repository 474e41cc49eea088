/** Applies `--add-host` and `--dns*` to a container's name resolution files, as Docker does. */
import { MesoError } from '../../base/error.js';
import { externalIp, isLoopback } from '../../net/ip.js';
import { HOST_GATEWAY } from '../../wire/container-settings.js';
import type { DockerSemanticsSpec } from '../containerizer.js';

/**
 * Returns the lines for /etc/hosts. `gateway` is the machine's address in the container's network, if that is known.
 */
export function formatExtraHosts(docker: DockerSemanticsSpec | undefined, gateway?: string): string {
  const lines = docker?.extraHosts?.map(
    ([name, address]) => `${address === HOST_GATEWAY ? (gateway ?? machineAddress()) : address}\t${name}\n`,
  );
  return lines?.join('') ?? '';
}

function machineAddress(): string {
  const address = externalIp();
  if (!isLoopback(address)) return address;
  throw new MesoError(
    'LAUNCH_FAILED',
    `cannot resolve ${HOST_GATEWAY}, because this machine has only loopback addresses: use the host's network`,
  );
}

/**
 * Returns the resolv.conf `text` with the container's own name servers, search domains and options substituted. The
 * search domain "." clears the search list.
 */
export function withDnsSettings(text: string | undefined, docker: DockerSemanticsSpec | undefined): string | undefined {
  const { options, search, servers } = docker?.dns ?? {};
  if ((options ?? search ?? servers) === undefined) return text;
  const domains = search?.filter((domain) => domain !== '.') ?? [];
  const replaced: Record<string, unknown> = { nameserver: servers, search, domain: search, options };
  const lines = [
    ...(text ?? '').split('\n').filter((line) => replaced[/^\s*([a-z]*)/.exec(line)?.[1] ?? ''] === undefined),
    ...(servers ?? []).map((server) => `nameserver ${server}`),
    domains.length > 0 && `search ${domains.join(' ')}`,
    options && `options ${options.join(' ')}`,
  ];
  return `${lines.filter(Boolean).join('\n')}\n`;
}
