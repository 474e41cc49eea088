/**
 * Enforces --published-port-sources with an nft table. Traffic to a published port is forwarded after DNAT, so it
 * bypasses the host's input rules. The table filters by the original destination port, and so also covers Docker Engine
 * and CNI plugins.
 */
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { RangeList } from '../../../offers/resources/resource-value.js';
import { runNetworkTool } from '../network-tool.js';
import { listNftChains, NAME_PREFIX } from './firewall-chains.js';

const TABLE_PREFIX = `${NAME_PREFIX}_sources_`;
const REFRESH_INTERVAL_MS = 15_000;

export interface PortSourceOptions {
  /** Validated IPv4 and IPv6 addresses and subnets. Undefined admits every source. */
  readonly sources: readonly string[] | undefined;
  readonly stateDir: string;
  /** True for an agent that only stops its containers. `start` then only prepares `script`. */
  readonly isCleanup?: boolean | undefined;
  readonly logger: Logger;
}

export class PortSourceFilter {
  /** The nft script that replaces the table. It is empty if no sources are configured, and before `start`. */
  script = '';
  #timer: NodeJS.Timeout | undefined;

  constructor(private readonly options: PortSourceOptions) {}

  /**
   * Installs the table for the agent's `ports` and reapplies it periodically. If no sources are configured, deletes any
   * table left by an earlier run instead. Throws ISOLATION_MISSING.
   */
  async start(ports: RangeList): Promise<void> {
    const { isCleanup, logger, sources, stateDir } = this.options;
    const table = `inet ${TABLE_PREFIX}${createHash('sha256').update(stateDir).digest('hex').slice(0, 8)}`;
    const deletion = `add table ${table}\ndelete table ${table}\n`;
    // This file records that a table was installed, so that an agent that never had the flag need not run nft.
    const marker = join(stateDir, 'limits-port-sources');
    if (sources === undefined) {
      if (!isCleanup && existsSync(marker)) await apply(deletion).then(() => rm(marker));
      return;
    }
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    await writeFile(marker, '');
    this.script = deletion + buildTable(table, sources, ports);
    if (isCleanup) return;
    await apply(this.script);
    // Reapply the table periodically, because a firewall reload removes it without notification.
    const logFailure = (error: unknown) =>
      logger.error({ reason: getErrorMessage(error) }, 'published ports may be open to every source; retrying');
    this.#timer = setInterval(() => void apply(this.script).catch(logFailure), REFRESH_INTERVAL_MS).unref();
  }

  /** Stops refreshing the table. It stays installed, because containers outlive the agent. */
  stop(): void {
    clearInterval(this.#timer);
  }
}

/** Whether an agent on this host limits the sources of published ports. Throws LAUNCH_FAILED. */
export async function isAnySourceFilterInstalled(): Promise<boolean> {
  return (await listNftChains()).some(({ table }) => table.startsWith(TABLE_PREFIX));
}

async function apply(script: string): Promise<void> {
  await runNetworkTool('nft', ['-f', '-'], script).catch((error: unknown) => {
    const message = `cannot update the nft table for --published-port-sources: ${getErrorMessage(error)}`;
    const suggestions = error instanceof MesoError ? error.suggestions : [];
    throw new MesoError('ISOLATION_MISSING', message, { cause: error, suggestions });
  });
}

/**
 * Returns the nft table that filters by source address. It also filters established connections, so removing a source
 * from the list cuts off that source's connections.
 */
function buildTable(table: string, sources: readonly string[], ports: RangeList): string {
  const ranges = ports.flatMap((first, i) => (i % 2 === 0 ? [`${first}-${ports[i + 1]}`] : []));
  const rules = [
    'ct direction reply accept',
    `iifname "${NAME_PREFIX}*" accept`,
    ...sources.map((source) => `${source.includes(':') ? 'ip6' : 'ip'} saddr ${source} accept`),
    ...(ranges.length === 0 ? [] : ['tcp', 'udp', 'sctp']).map(
      (protocol) => `ct status dnat meta l4proto ${protocol} ct original proto-dst { ${ranges.join(', ')} } drop`,
    ),
  ];
  return `table ${table} {
  chain forward {
    type filter hook forward priority 0; policy accept;
    ${rules.join('\n    ')}
  }
}
`;
}
