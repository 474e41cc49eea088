/** The task label that lists host ports on which only the task is meant to answer. Agents up to 0.4.0 ignore it. */
import type * as mesos from './gen/mesos.js';

const LABEL = 'mesoctl.awaited-ports';

export function buildAwaitedPortsLabels(ports: readonly number[]): readonly mesos.Label[] {
  return ports.length === 0 ? [] : [{ key: LABEL, value: ports.join() }];
}

/** An entry that is not a number becomes NaN, which matches no port. */
export function parseAwaitedPorts(labels: mesos.Labels | undefined): readonly number[] {
  return (labels?.labels ?? []).flatMap(({ key, value = '' }) => (key === LABEL ? value.split(',').map(Number) : []));
}
