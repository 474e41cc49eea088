/** Reads the host's IPv4 firewalls, from nftables and from both variants of iptables, into one form. */
import { readFile } from 'node:fs/promises';
import { runNetworkTool } from '../network-tool.js';

/** The name prefix of all agents' bridges and nft tables. */
export const NAME_PREFIX = 'mesoctl';
/** Matches an iptables rule that an agent has added. Its comment is the name of that agent's bridge. */
export const AGENT_RULE = /--comment (mesoctl\d+) /;
/** The arguments that make iptables-legacy wait up to 5 seconds for its lock. */
export const IPTABLES_WAIT = ['--wait', '5'];

type Hook = 'forward' | 'input';
type Iptables = 'iptables-legacy' | 'iptables-nft';

/** A base chain of the host's firewall, as opposed to a chain created by a mesoctl agent. */
export interface FirewallChain {
  readonly hook: Hook;
  readonly name: string;
  /** The family and name of the nft table, such as "inet filter". Undefined for iptables. */
  readonly table?: string | undefined;
  readonly iptables?: Iptables | undefined;
  /** The firewall that generates the chain from its own configuration. */
  readonly manager: 'firewalld' | 'ufw' | undefined;
  /**
   * What drops the packets that no rule accepts: the chain's policy or a catch-all rule. Undefined if they are not
   * dropped.
   */
  readonly dropsBy: 'policy' | 'rule' | undefined;
  /** Whether a rule that the chain can reach names a mesoctl bridge. Rules that agents have added are ignored. */
  readonly namesBridge: boolean;
  /** The chain's own rules, as printed by iptables or nft. */
  readonly rules: readonly string[];
}

interface ListedChain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly hook?: string | undefined;
  readonly policy?: string | undefined;
}

/** Matches the parts of a rule that select no packets: its chain, comment, counter and logging. */
const NON_CONDITION =
  /^-A \S+|(-m comment --)?comment \S+|\bcounter( packets \d+ bytes \d+| name \S+)?|\blog( (prefix|level|group|snaplen|queue-threshold|flags( tcp| ip)?) \S+)*(?= )/g;
const QUOTED = /"(?:[^"\\]|\\.)*"/g;
/** Matches the chains and sets to which a rule refers. */
const REFERENCE = /(?:(?:-j|-g|jump|goto) |@)([\w.-]+)/g;

/** Recognizes a firewall by the names of the chains that it creates. */
const MANAGERS = [
  ['firewalld', /^(filter_(FORWARD|INPUT)|(FORWARD|INPUT)_direct)$/],
  ['ufw', /^ufw-/],
] as const;

/** Lists the base chains of all nft tables, including those of agents. Throws LAUNCH_FAILED. */
export async function listNftChains(): Promise<readonly ListedChain[]> {
  const listed = await runNetworkTool('nft', ['-j', 'list', 'chains']);
  const { nftables } = JSON.parse(listed) as { readonly nftables: readonly { readonly chain?: ListedChain }[] };
  return nftables.flatMap(({ chain }) => (chain?.hook === undefined ? [] : [chain]));
}

/** Returns the chains that filter forwarded and incoming packets. Throws LAUNCH_FAILED. */
export async function readFirewallChains(): Promise<readonly FirewallChain[]> {
  const foreign = (await listNftChains()).filter(
    ({ family, table }) => ['ip', 'inet'].includes(family) && !table.startsWith(NAME_PREFIX),
  );
  const tables = new Set(foreign.flatMap(({ family, hook, table }) => (isHook(hook) ? [`${family} ${table}`] : [])));
  const chains: FirewallChain[] = [];
  for (const table of tables) {
    const own = foreign.filter((chain) => `${chain.family} ${chain.table}` === table);
    const isOfIptables = table === 'ip filter' && own.every(({ hook, name }) => name === hook?.toUpperCase());
    // Fall back to nft if iptables is missing, or cannot list rules that were added to the table with nft.
    const viaIptables = isOfIptables ? await readIptables('iptables-nft').catch(() => undefined) : undefined;
    chains.push(...(viaIptables ?? (await readNftTable(table, own))));
  }
  const legacyTables = await readFile('/proc/net/ip_tables_names', 'utf8').catch(() => '');
  return legacyTables.split('\n').includes('filter') ? [...chains, ...(await readIptables('iptables-legacy'))] : chains;
}

function isHook(hook: string | undefined): hook is Hook {
  return hook === 'forward' || hook === 'input';
}

async function readIptables(iptables: Iptables): Promise<readonly FirewallChain[]> {
  const lines = (await runNetworkTool(iptables, [...IPTABLES_WAIT, '-S'])).split('\n');
  const rulesOf = (name: string) => lines.filter((line) => line.startsWith(`-A ${name} `));
  return (['forward', 'input'] as const).map((hook) => {
    const name = hook.toUpperCase();
    return { hook, iptables, ...describeChain(name, lines.includes(`-P ${name} DROP`), rulesOf) };
  });
}

async function readNftTable(table: string, chains: readonly ListedChain[]): Promise<readonly FirewallChain[]> {
  const text = await runNetworkTool('nft', ['list', 'table', ...table.split(' ')]);
  const blocks = text.matchAll(/^\t(?:chain|set|map) (\S+) \{\n(.*?)^\t\}/gms);
  const bodies = new Map(Array.from(blocks, ([, name, body = '']) => [name, body.trim().split(/\s*\n\s*/)]));
  return chains.flatMap(({ hook, name, policy }) =>
    isHook(hook) ? [{ hook, table, ...describeChain(name, policy === 'drop', (one) => bodies.get(one) ?? []) }] : [],
  );
}

function describeChain(
  name: string,
  hasDropPolicy: boolean,
  rulesOf: (name: string) => readonly string[],
): Omit<FirewallChain, 'hook'> {
  const foreignRulesOf = (chain: string) => rulesOf(chain).filter((rule) => !AGENT_RULE.test(rule));
  const reachable = new Set([name]);
  for (const chain of reachable)
    for (const [, target = ''] of foreignRulesOf(chain).join('\n').matchAll(REFERENCE)) reachable.add(target);
  const names = [...reachable];
  const byPolicy = hasDropPolicy ? 'policy' : undefined;
  return {
    name,
    manager: MANAGERS.find(([, pattern]) => names.some((chain) => pattern.test(chain)))?.[0],
    dropsBy: hasCatchAll(name, foreignRulesOf) ? 'rule' : byPolicy,
    namesBridge: names.flatMap(foreignRulesOf).some((rule) => rule.includes(NAME_PREFIX)),
    rules: rulesOf(name),
  };
}

/** Whether the chain has an unconditional rule that drops packets, itself or through another chain. */
function hasCatchAll(chain: string, rulesOf: (name: string) => readonly string[], isBaseChain = true): boolean {
  for (const listed of rulesOf(chain)) {
    const rule = listed.replaceAll(QUOTED, '""').replaceAll(NON_CONDITION, '').trim();
    if (/^(-j (DROP|REJECT)|drop|reject)( |$)/.test(rule)) return true;
    // A chain that returns some packets, such as a rate limiter, leaves the decision to its caller.
    if (/^(-j ACCEPT|accept)$/.test(rule) || (!isBaseChain && /(-j RETURN|\breturn)$/.test(rule))) return false;
    // The recursion ends, because the kernel refuses loops of chains.
    const target = /^(?:-j|-g|jump|goto) (\S+)$/.exec(rule)?.[1];
    if (target !== undefined && hasCatchAll(target, rulesOf, false)) return true;
  }
  return false;
}
