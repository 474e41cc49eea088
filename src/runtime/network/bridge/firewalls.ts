/**
 * Lets container traffic pass the host's firewalls. An accept in the agent's nft table cannot override a drop in
 * another table, so the agent adds exceptions to the iptables FORWARD chain where that is safe. For any other firewall
 * it suggests a fix.
 */
import { getErrorMessage } from '../../../base/error.js';
import { sameList } from '../../../offers/resources/resource-value.js';
import { runNetworkTool } from '../network-tool.js';
import { AGENT_RULE, type FirewallChain, IPTABLES_WAIT, NAME_PREFIX } from './firewall-chains.js';
import { DNS_FORWARDER_PORT } from './nat-rules.js';

/** A problem with container networking and how to fix it. */
export interface BridgeProblem {
  readonly found: string;
  readonly remedy: string;
}

export interface HostFirewalls {
  readonly chains: readonly FirewallChain[];
  readonly bridge: string;
  /** Whether the agent has --published-port-sources. */
  readonly limitsSources: boolean;
}

const LIMIT_SOURCES =
  'start the agent with --published-port-sources and the subnets of the masters, agents, ingresses and clients';

/** Finds a firewall that drops forwarded container traffic, and to which the agent may not add exceptions. */
export function findForwardingBlock(host: HostFirewalls): BridgeProblem | undefined {
  const chain = host.chains.find((one) => blocks(one, 'forward') && !mayOverride(one, host));
  if (chain === undefined) return undefined;
  const found = `${nameOf(chain)} drops container traffic`;
  if (mayOverride(chain, { ...host, limitsSources: true })) return { found, remedy: LIMIT_SOURCES };
  const allow = forwardingRemedy(chain, host.bridge);
  return { found, remedy: findBypassedChain(host) === undefined ? allow : `${LIMIT_SOURCES}, and only then ${allow}` };
}

/** Finds a firewall that drops the queries of containers to the DNS forwarder. */
export function findDnsBlock({ bridge, chains }: HostFirewalls): BridgeProblem | undefined {
  const chain = chains.find((one) => blocks(one, 'input'));
  if (chain === undefined) return undefined;
  const found = `${nameOf(chain)} drops the DNS queries of containers to port ${DNS_FORWARDER_PORT}`;
  return { found, remedy: dnsRemedy(chain, bridge) };
}

/**
 * Reports published ports that are open although the host has a firewall. Call it only if forwarding is not blocked.
 */
export function findOpenPublishedPorts(host: HostFirewalls): BridgeProblem | undefined {
  const chain = findBypassedChain(host);
  return (
    chain && {
      found: `published ports are forwarded, so ${nameOf(chain)} does not protect them`,
      remedy: LIMIT_SOURCES,
    }
  );
}

/** Adds, moves or removes the agent's exceptions to the FORWARD policy. Returns the problem if iptables fails. */
export async function updateForwardExceptions(host: HostFirewalls): Promise<BridgeProblem | undefined> {
  for (const chain of host.chains) {
    if (chain.iptables === undefined || chain.hook !== 'forward') continue;
    const wanted = blocks(chain, 'forward') && mayOverride(chain, host) ? buildExceptions(chain, host.bridge) : [];
    const rules = chain.rules.filter((rule) => (AGENT_RULE.exec(rule)?.[1] ?? host.bridge) === host.bridge);
    const own = rules.filter((rule) => AGENT_RULE.test(rule));
    // Skip the chain if the exceptions are correct and already last. They must be last, so that the operator's and
    // Docker's rules take precedence.
    if (sameList(own, wanted) && sameList(rules.slice(rules.length - own.length), own)) continue;
    const script = ['*filter', ...own.map((rule) => rule.replace('-A', '-D')), ...wanted, 'COMMIT\n'].join('\n');
    try {
      await runNetworkTool(`${chain.iptables}-restore`, [...IPTABLES_WAIT, '--noflush'], script);
    } catch (error) {
      const found = `cannot update the rules for container traffic in ${nameOf(chain)}: ${getErrorMessage(error)}`;
      return { found, remedy: forwardingRemedy(chain, host.bridge) };
    }
  }
  return undefined;
}

/**
 * Builds the FORWARD rules that allow the bridge's traffic, exactly as `iptables -S` prints them. Traffic to Docker's
 * bridges is excluded, so that the unpublished ports of Docker containers stay closed.
 */
function buildExceptions({ rules }: FirewallChain, bridge: string): readonly string[] {
  const rule = (match: string, target: string) => `-A FORWARD ${match} -m comment --comment ${bridge} -j ${target}`;
  const dockerBridges = rules.flatMap((one) => /^-A FORWARD -o (\S+) -j DOCKER$/.exec(one)?.[1] ?? []);
  return [
    ...dockerBridges.map((name) => rule(`-i ${bridge} -o ${name}`, 'RETURN')),
    rule(`-i ${bridge}`, 'ACCEPT'),
    rule(`-o ${bridge} -m conntrack --ctstate RELATED,ESTABLISHED,DNAT`, 'ACCEPT'),
  ];
}

/**
 * Whether the chain drops container traffic at `hook`. A chain that names a mesoctl bridge is assumed to allow that
 * traffic.
 */
function blocks(chain: FirewallChain, hook: FirewallChain['hook']): boolean {
  return chain.hook === hook && chain.dropsBy !== undefined && !chain.namesBridge;
}

/**
 * Whether the agent may add exceptions to the chain. They may override only the default policy, never an explicit rule,
 * and must not expose published ports on a host whose firewall drops incoming traffic.
 */
function mayOverride({ dropsBy, iptables, manager }: FirewallChain, host: HostFirewalls): boolean {
  return iptables !== undefined && manager === undefined && dropsBy === 'policy' && !findBypassedChain(host);
}

/**
 * Finds an input chain that drops traffic by default. Published ports bypass such a chain. Returns undefined if there
 * is none, or if --published-port-sources protects those ports.
 */
function findBypassedChain({ chains, limitsSources }: HostFirewalls): FirewallChain | undefined {
  return limitsSources ? undefined : chains.find(({ dropsBy, hook }) => hook === 'input' && dropsBy !== undefined);
}

function nameOf({ iptables, manager, name, table }: FirewallChain): string {
  return manager ?? `chain ${name} of ${iptables ?? `the nft table ${table}`}`;
}

/**
 * Returns advice on allowing forwarding to and from the bridge. The agent's own tables still restrict inbound traffic
 * to published ports and their sources.
 */
function forwardingRemedy(chain: FirewallChain, bridge: string): string {
  return formatRemedy(chain, bridge, {
    ufw: [`route allow in on ${bridge}`, `route allow out on ${bridge}`],
    iptables: [`-i ${NAME_PREFIX}+`, `-o ${NAME_PREFIX}+`],
    nft: [`iifname "${NAME_PREFIX}*"`, `oifname "${NAME_PREFIX}*"`],
  });
}

function dnsRemedy(chain: FirewallChain, bridge: string): string {
  return formatRemedy(chain, bridge, {
    ufw: [`allow in on ${bridge} to any port ${DNS_FORWARDER_PORT}`],
    iptables: ['udp', 'tcp'].map((protocol) => `-i ${NAME_PREFIX}+ -p ${protocol} --dport ${DNS_FORWARDER_PORT}`),
    nft: [`iifname "${NAME_PREFIX}*" meta l4proto { tcp, udp } th dport ${DNS_FORWARDER_PORT}`],
  });
}

/**
 * Formats the commands that add `rules` to the chain's firewall. ufw and firewalld persist rules themselves. With plain
 * iptables or nft, the rules must also be added to a file to survive a reboot.
 */
function formatRemedy(
  { iptables, manager, name, table }: FirewallChain,
  bridge: string,
  rules: Readonly<Record<'iptables' | 'nft' | 'ufw', readonly string[]>>,
): string {
  const run = (commands: readonly string[]) => `run \`${commands.join(' && ')}\``;
  if (manager === 'ufw') return run(rules.ufw.map((rule) => `ufw ${rule}`));
  if (manager === 'firewalld')
    return run([`firewall-cmd --permanent --zone=trusted --add-interface=${bridge}`, 'firewall-cmd --reload']);
  const [commands, file] =
    iptables === undefined
      ? [rules.nft.map((rule) => `nft 'insert rule ${table} ${name} ${rule} accept'`), '/etc/nftables.conf']
      : [rules.iptables.map((rule) => `${iptables} -I ${name} ${rule} -j ACCEPT`), '/etc/iptables/rules.v4'];
  return `${run(commands)}, and add only these rules to the file that the firewall loads at boot, such as ${file}`;
}
