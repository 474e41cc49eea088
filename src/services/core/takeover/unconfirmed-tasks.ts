/**
 * Probes the tasks that no status update has confirmed since a takeover. A new leading master reports nothing about an agent until that agent
 * re-registers or times out, which takes ten minutes. Without probes, the instances on a dead agent would stay ready and published for that long.
 */

import { routableAddressesOf } from '../../placement/task/task-addresses.js';
import { beginProbes } from '../instances/probes.js';
import type { ServicesContext } from '../step/context.js';

const INSTANCES_PER_STEP = 1_000;

export function* probeUnconfirmed(context: ServicesContext): Generator<void, void> {
  let seen = 0;
  for (const id of context.unanswered) {
    if (++seen % INSTANCES_PER_STEP === 0) yield;
    const instance = context.state.instance(id);
    if (instance?.phase !== 'running' || instance.task !== undefined || instance.hasBeenReady !== true) continue;
    const appEntry = context.state.appEntry(instance.appId);
    const spec = appEntry?.appOf(instance.configId)?.spec;
    if (appEntry === undefined || spec === undefined || spec.healthChecks.length === 0) continue;
    // The target of a port number may be the task's own address, which only a status update reports.
    const needsAddress =
      routableAddressesOf(spec, undefined) === undefined && spec.healthChecks.some(({ port }) => port !== undefined);
    if (!needsAddress) beginProbes(context, appEntry, instance);
  }
}
