/**
 * Puts a test network behind a gateway, as in a cloud. The gateway translates each node's public address to its private
 * one in both directions, as EC2's does. One node becomes a workstation outside, whose packets are silently
 * dropped unless they go to a port that `allow` has opened.
 */
import { execFileSync } from 'node:child_process';
import { CLIENTS, type Network } from '../failover/network.js';

const GATEWAY = 'gateway';
/** These ranges are reserved for documentation (RFC 5737). */
const PUBLIC_SUBNET = '203.0.113';
const OUTSIDE = { gateway: '198.51.100.1', workstation: '198.51.100.2' } as const;

export class Cloud {
  readonly #network: Network;

  /** `network` must come from `Network.createAroundTest`. The workstation, by default the test process, loses its private address. */
  constructor(network: Network, nodes: readonly string[], workstation = CLIENTS) {
    this.#network = network;
    network.add(GATEWAY);
    network.setAddress('del', workstation);
    this.#run(GATEWAY, `ip link add wan type veth peer name wan netns ${network.namespaceOf(workstation)}`);
    this.#run(GATEWAY, `ip addr add ${OUTSIDE.gateway}/24 dev wan && ip link set wan up`);
    this.#run(GATEWAY, 'echo 1 > /proc/sys/net/ipv4/ip_forward');
    this.#run(workstation, `ip addr add ${OUTSIDE.workstation}/24 dev wan && ip link set wan up`);
    this.#run(workstation, `ip route replace default via ${OUTSIDE.gateway}`);
    for (const node of nodes) this.#run(node, `ip route replace default via ${network.ipOf(GATEWAY)}`);
    const rules = (format: (inside: string, outside: string) => string) =>
      nodes.map((node) => format(network.ipOf(node), this.publicIpOf(node))).join('\n');
    const ruleset = `table ip cloud {
      set allowed { type ipv4_addr . inet_service; }
      chain inbound {
        type nat hook prerouting priority dstnat;
        ${rules((inside, outside) => `ip daddr ${outside} dnat to ${inside}`)}
      }
      chain outbound {
        type nat hook postrouting priority srcnat;
        ${rules((inside, outside) => `ip saddr ${inside} snat to ${outside}`)}
      }
      chain firewall {
        type filter hook forward priority filter; policy drop;
        iifname eth0 accept
        ct state established,related accept
        ct status dnat ip daddr . tcp dport @allowed accept
      }
    }\n`;
    this.#run(GATEWAY, `nft '${ruleset}'`);
  }

  publicIpOf(node: string): string {
    return `${PUBLIC_SUBNET}.${this.#network.ipOf(node).split('.').at(-1)}`;
  }

  /** Lets the workstation connect to one port of a node, and returns the public HOST:PORT. */
  allow(node: string, port: number): string {
    this.#run(GATEWAY, `nft add element ip cloud allowed '{ ${this.#network.ipOf(node)} . ${port} }'`);
    return `${this.publicIpOf(node)}:${port}`;
  }

  #run(node: string, script: string): void {
    const [command = '', ...launcher] = this.#network.launcherOf(node);
    execFileSync(command, [...launcher, 'sh', '-ec', script]);
  }
}
