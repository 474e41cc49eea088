/** Builds a launch from flags: one task or several identical instances. It is pure except for random IDs. */

import { dockerSemanticsLabels } from '../../../wire/docker-semantics.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { buildRequestedResources } from '../../shared/args/task-resources.js';
import { generateIdFromLabel, type LaunchSpec, type TaskPlan } from './launch-part.js';
import { buildTaskContainerInfo } from './request/container-request.js';
import type { TaskRequest } from './request/task-request.js';
import type { TaskConsole } from './task-console.js';

export interface LaunchSpecOptions {
  /** Number of instances. Undefined launches one task without an instance number. */
  readonly instances?: number | undefined;
  /** Interactive streams, which are allowed only for a single task. */
  readonly console?: TaskConsole | undefined;
}

/** Environment variable with the instance number, starting at 1, so that instances can divide their work. */
const INSTANCE_VARIABLE = 'MESOCTL_INSTANCE';

export function buildLaunchSpec(request: TaskRequest, { console, instances }: LaunchSpecOptions = {}): LaunchSpec {
  const requests =
    instances === undefined ? [request] : Array.from({ length: instances }, (_, i) => instanceOf(request, i + 1));
  const parts = requests.map((one) => {
    return { label: one.name, need: request, tasks: [planOf(one, console)], isGroup: false };
  });
  return { name: request.name, user: request.user, role: request.role, parts };
}

function instanceOf(request: TaskRequest, number: number): TaskRequest {
  const { command, name } = request;
  const given = command.environment?.variables ?? [];
  const variable: mesos.Environment_Variable = { name: INSTANCE_VARIABLE, type: 'VALUE', value: String(number) };
  const variables = given.some((other) => other.name === INSTANCE_VARIABLE) ? given : [variable, ...given];
  return { ...request, name: `${name}.${number}`, command: { ...command, environment: { variables } } };
}

function planOf(request: TaskRequest, console: TaskConsole | undefined): TaskPlan {
  const { command, dockerSemantics, image, name, network, useRevocable } = request;
  const labels = [
    ...(console?.task.labels?.labels ?? []),
    ...(dockerSemantics ? dockerSemanticsLabels(dockerSemantics) : []),
    ...(request.labels ?? []),
  ];
  return {
    label: name,
    wanted: buildRequestedResources(request, useRevocable),
    ports: network.ports.map(({ hostPort }) => hostPort),
    isPrepared: command.uris !== undefined || image !== undefined,
    describe: (hostPorts) => ({
      name,
      task_id: { value: generateIdFromLabel(name) },
      command,
      health_check: request.healthCheck,
      kill_policy: request.killPolicy,
      max_completion_time: request.maxCompletionTime,
      ...console?.task,
      ...(labels.length > 0 && { labels: { labels } }),
      container: buildTaskContainerInfo(request, hostPorts, console?.task.container),
    }),
  };
}
