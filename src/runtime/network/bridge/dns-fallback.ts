/**
 * Keeps DNS working for containers while the agent is down. An nft table of its own sends a query for the forwarder to the machine's upstream
 * name servers, but only if no socket listens on the forwarder's port. The kernel decides this for each query, so it also covers a crash.
 */

import { gatewayOf, isIpv4, numberToIpv4, parseSubnet } from '../../../base/subnet.js';
import { runNetworkTool } from '../network-tool.js';
import { readReachableNameServers } from '../resolver.js';
import { DNS_FORWARDER_PORT, DNS_PORT } from './nat-rules.js';

/** Replaces the table, using the current upstream servers. Throws MesoError LAUNCH_FAILED, for example if the kernel lacks `nft_socket`. */
export async function installDnsFallback(bridge: string, subnets: readonly string[]): Promise<void> {
  const gateways = subnets.flatMap((range) => parseSubnet(range) ?? []).map((one) => numberToIpv4(gatewayOf(one)));
  const servers = (await readReachableNameServers()).filter(isIpv4);
  const match = `iifname "${bridge}" ip daddr { ${gateways.join(', ')} }`;
  // Use round-robin, so that a client's retry goes to the next server.
  const nextServer = `numgen inc mod ${servers.length} map { ${servers.map((ip, i) => `${i} : ${ip}`).join(', ')} }`;
  const rules = servers.length === 0 ? [] : ['udp', 'tcp'].flatMap((protocol) => rulesOf(protocol, nextServer));
  const table = `add table ip ${bridge}_dns
delete table ip ${bridge}_dns
table ip ${bridge}_dns {
  chain query {
    ${rules.join('\n    ')}
  }
  chain prerouting {
    type nat hook prerouting priority -101; policy accept;
    ${match} meta l4proto { tcp, udp } th dport ${DNS_PORT} jump query
  }
}
`;
  await runNetworkTool('nft', ['-f', '-'], table);
}

/**
 * Returns the fallback rules for one protocol. `socket` looks up the packet's destination, so the first rule sets the
 * forwarder's port for the lookup. If it finds a socket, it restores the port and leaves the query to the bridge's NAT
 * table, which runs next. Otherwise the rule stops at the lookup, and the second rule applies.
 */
function rulesOf(protocol: string, server: string): readonly string[] {
  const setPort = (port: number) => `${protocol} dport set ${port}`;
  return [
    `${protocol} dport ${DNS_PORT} ${setPort(DNS_FORWARDER_PORT)} socket transparent 0 ${setPort(DNS_PORT)} accept`,
    `${protocol} dport ${DNS_FORWARDER_PORT} ${setPort(DNS_PORT)} dnat to ${server}`,
  ];
}
