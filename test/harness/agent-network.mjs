// An agent's bridge, nft tables and container namespaces outlive it by design, so `sweep` has to remove them.
import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Removes what the stopped agent of `workDir` has added to this process's network, and nothing of other agents. */
export function removeAgentNetwork(workDir) {
  const namespaces = join(workDir, 'runtime/networks');
  // This fails if the directory is not mounted here.
  if (existsSync(namespaces)) spawnSync('umount', ['--lazy', namespaces]);
  const stateDir = join(workDir, 'checkpoint/bridge');
  if (!existsSync(stateDir)) return;
  const bridge = listBridges().find(({ address }) => address === hardwareAddressOf(stateDir))?.ifname;
  if (bridge === undefined) return;
  // The tables go first, because another agent can take the name as soon as the bridge is gone.
  for (const table of [`ip ${bridge}`, `ip ${bridge}_dns`, `bridge ${bridge}`]) deleteTable(table);
  execFileSync('ip', ['link', 'delete', bridge]);
  // Only the agent that turned forwarding on has this file. Any other bridge may have come to depend on forwarding.
  if (!existsSync(join(stateDir, 'forwarding.json')) || listBridges().length > 0) return;
  writeFileSync('/proc/sys/net/ipv4/ip_forward', '0');
  deleteTable('ip mesoctl_forwarding');
}

/** Returns none on a machine without `ip`, where no agent can have created one. */
function listBridges() {
  const { stdout } = spawnSync('ip', ['-json', 'link', 'show', 'type', 'bridge'], { encoding: 'utf8' });
  return JSON.parse(stdout || '[]').filter(({ ifname }) => ifname !== undefined);
}

/** Follows the rule of src/runtime/network/bridge/open-bridge.ts. */
function hardwareAddressOf(stateDir) {
  const hash = createHash('sha256').update(realpathSync(stateDir)).digest('hex');
  return `02${hash.slice(0, 10).replaceAll(/../g, ':$&')}`;
}

/** Ignores a missing table, because an agent creates only those that it needs. */
function deleteTable(table) {
  spawnSync('nft', [`delete table ${table}`]);
}
