/**
 * Implements `context test`: probes each master, including a leader that is not configured, and suggests fixes for
 * unreachable ones.
 */

import type { ResolvedCluster } from '../../../client/contexts/choose-cluster.js';
import { type Address, formatAddress } from '../../../net/address.js';
import { replaceControlChars } from '../../../views/text/width.js';
import type { Console } from '../../shared/output/console.js';
import { formatJsonOrYaml, type OutputFormat } from '../../shared/output/output-format.js';
import { formatTable } from '../../shared/output/table.js';
import { type MasterProbe, probeMaster } from './probe-master.js';

/** The same exit status as for NO_MASTER. */
const NO_LEADER_STATUS = 5;

/** Prints the probe results and returns the exit status, which is 0 if the leader responds. */
export async function testContext(cluster: ResolvedCluster, format: OutputFormat, console: Console): Promise<number> {
  const named = await Promise.all(cluster.masters.map((master) => probeMaster(master, cluster.access)));
  const probes = [...named, ...(await probeUnnamedLeader(named, cluster))];
  const leads = probes.some(({ state }) => state === 'LEADER');
  if (format === 'json' || format === 'yaml') await console.print(await formatJsonOrYaml(format, probes.map(recordOf)));
  else {
    const rows = probes.map(cellsOf);
    const heads = ['MASTER', 'STATE', 'VERSION', 'CLOCK', { head: 'ROUND TRIP', align: 'right' as const }];
    await console.print(`${formatTable(heads, rows).join('\n')}\n`);
    for (const probe of probes) for (const line of adviceFor(probe)) console.printMessage(line);
    if (!leads) console.printMessage(noLeaderText(probes));
  }
  return leads ? 0 : NO_LEADER_STATUS;
}

/** Probes the address to which followers redirect, because it must be reachable too. */
async function probeUnnamedLeader(
  probes: readonly MasterProbe[],
  { access }: ResolvedCluster,
): Promise<readonly MasterProbe[]> {
  if (probes.some(({ state }) => state === 'LEADER')) return [];
  const leader = probes.find((probe) => probe.leader !== undefined)?.leader;
  if (leader === undefined || probes.some(({ address }) => isSame(address, leader))) return [];
  return [await probeMaster(leader, access)];
}

function isSame(left: Address, right: Address): boolean {
  return formatAddress(left) === formatAddress(right);
}

function cellsOf({ address, clockSkewS, roundTripMs, state, version = '' }: MasterProbe): readonly string[] {
  const clock = clockSkewS === undefined ? '' : clockSkewS === 0 ? 'ok' : `${clockSkewS > 0 ? '+' : ''}${clockSkewS}s`;
  const roundTrip = roundTripMs === undefined ? '' : `${roundTripMs.toFixed(roundTripMs < 10 ? 1 : 0)}ms`;
  return [formatAddress(address), state, replaceControlChars(version), clock, roundTrip];
}

function adviceFor({ address, clockSkewS = 0, errno, reason = '', state }: MasterProbe): readonly string[] {
  const who = formatAddress(address);
  const clock =
    clockSkewS === 0 ? [] : [`${who}: clock skew detected; displayed ages and times are off by that amount.`];
  if (state === 'REFUSES') return [...clock, `${who}: ${replaceControlChars(reason)}`];
  return state === 'NO_ANSWER'
    ? [...clock, `${who}: ${replaceControlChars(reason)}. ${remedyFor(errno, address)}`]
    : clock;
}

function remedyFor(errno: string | undefined, { host }: Address): string {
  if (errno === 'ECONNREFUSED')
    return `Nothing is listening on that port. Check that the master on ${host} is running and was started with --ip, and see its log.`;
  if (errno === 'ENOTFOUND') return 'The hostname cannot be resolved: use the IP address.';
  return 'The host is down, unreachable or behind a firewall.';
}

function noLeaderText(probes: readonly MasterProbe[]): string {
  const answers = probes.filter(({ state }) => state === 'FOLLOWER' || state === 'NO_LEADER').length;
  if (answers === 0)
    return 'No master is reachable, so the cluster cannot be inspected or changed from here. Running tasks are unaffected.';
  return 'No leader is reachable, so the cluster cannot be changed. Running tasks are unaffected. Try: mesoctl master list';
}

/** Returns a probe result as specified by docs/schemas/context-test.json. */
function recordOf({ address, clockSkewS, leader, reason, roundTripMs, state, version }: MasterProbe): object {
  return {
    address: formatAddress(address),
    state,
    leader: leader === undefined ? null : formatAddress(leader),
    version: version ?? null,
    clock_skew_seconds: clockSkewS ?? null,
    round_trip_ms: roundTripMs === undefined ? null : Math.round(roundTripMs * 10) / 10,
    reason: reason ?? null,
  };
}
