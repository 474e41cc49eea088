/**
 * Builds the Register and Reregister messages. Reregister lists everything on the agent, from which a new leader
 * rebuilds the cluster state (src/wire/proto/DESIGN.md#after-an-election).
 */
import { filterCheckpointedResources } from '../../../../offers/resources/checkpointed.js';
import { type AgentFeatures, toRegistrationFields } from '../../../../wire/agent-features.js';
import { enforcedTimeLimitMs } from '../../../../wire/claims.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { redactContainerSecrets, redactHealthCheckSecrets } from '../../../../wire/hide-secrets.js';
import type { FrameworkRecord } from '../model/framework.js';
import { toMesosOperation } from '../model/operation.js';
import type { TaskView } from '../model/view.js';
import { liveExecutors, liveTasks } from '../step/live.js';
import type { TaskContext } from '../tasks/context.js';

/** The Mesos agent capabilities that are implemented. */
const CAPABILITIES: readonly mesos.AgentInfo_Capability_Type[] = [
  'MULTI_ROLE',
  'HIERARCHICAL_ROLE',
  'RESERVATION_REFINEMENT',
  'RESIZE_VOLUME',
  'AGENT_OPERATION_FEEDBACK',
  'AGENT_DRAINING',
  'TASK_RESOURCE_LIMITS',
];

const RELEASE_FEATURES: AgentFeatures = {
  'executor-exits': true,
  resize: true,
  'time-limits': true,
  preemption: true,
  'image-resolution': true,
  'docker-semantics': true,
  'container-settings': true,
  'file-owners': true,
  'backup-reads': true,
  secrets: true,
};

export interface RegistrationMessages {
  readonly register: link.Register;
  reregister(): link.Reregister;
}

export function buildRegistrationMessages(context: TaskContext): RegistrationMessages {
  const { options, state, streams } = context;
  const attributes = [...(state.agentInfo.attributes ?? []), ...(options.detectedAttributes ?? [])];
  const register: link.Register = {
    agent_info: attributes.length === 0 ? state.agentInfo : { ...state.agentInfo, attributes },
    version: options.version,
    capabilities: agentCapabilities(),
    checkpointed_resources: filterCheckpointedResources(state.total).toWire(),
    ip: state.ip,
    ...toRegistrationFields({
      ...RELEASE_FEATURES,
      ...options.features,
      'image-archives': options.config.dockerRegistry?.startsWith('/'),
    }),
    ...(options.features?.scopes && {
      private_ports: state.privatePortRules ?? options.privatePortRules,
      local_ip: options.localIp ?? state.ip,
    }),
    ...(options.instance === undefined ? {} : { instance: options.instance }),
    ...(options.mesoctlVersion === undefined ? {} : { mesoctl_version: options.mesoctlVersion }),
    ...(options.machineName === undefined ? {} : { machine_name: options.machineName }),
    ...(options.platform === undefined ? {} : { platform: options.platform }),
    ...(options.config.containerizers === undefined ? {} : { containerizers: [...options.config.containerizers] }),
    ...(state.full === undefined ? {} : { full: state.full }),
    ...(state.volumeIdentities && { volume_identities: state.volumeIdentities }),
    ...(state.revocable.isEmpty ? {} : { oversubscribed_resources: state.revocable.toWire() }),
  };
  return {
    register,
    reregister() {
      const tasks: mesos.Task[] = [];
      const frameworks: mesos.FrameworkInfo[] = [];
      const live = liveExecutors(state).flatMap(({ info }) => (info === undefined ? [] : [info]));
      const executor_infos = [...live, ...state.unreportedExits.map(({ info }) => info)];
      for (const framework of state.frameworks.values()) {
        frameworks.push(framework.info);
        for (const run of framework.tasks.values())
          tasks.push({ ...toMesosTask(framework, run), ...sentState(streams.findHead(run.frameworkId, run.taskId)) });
      }
      const operations = [...state.operations.values()]
        .filter(({ durable }) => durable)
        .map((operation) => toMesosOperation(operation, state.agentInfo.id));
      const drain = state.drain === undefined ? {} : { drain_config: state.drain.config };
      return {
        ...register,
        tasks,
        executor_infos,
        frameworks,
        operations,
        task_deadlines: listDeadlines(context),
        ...drain,
      };
    },
  };
}

function listDeadlines({ now, state }: TaskContext): link.TaskDeadline[] {
  return liveTasks(state).flatMap(({ container, frameworkId, info, launchedAtMs, preemption }) => {
    const limitMs = enforcedTimeLimitMs(info);
    const preempted = preemption !== undefined;
    const endsAtMs = preempted ? container.kill?.deadlineAtMs : limitMs && launchedAtMs + limitMs;
    if (endsAtMs === undefined) return [];
    const remaining_ms = Math.max(0, endsAtMs - now.unixMs);
    return { framework_id: { value: frameworkId }, task_id: info.task_id, remaining_ms, preempted };
  });
}

export function agentCapabilities(): mesos.AgentInfo_Capability[] {
  return CAPABILITIES.map((type) => ({ type }));
}

/** Converts a task to its API form. A command task has no executor id. */
export function toMesosTask(framework: Pick<FrameworkRecord, 'info'>, run: TaskView): mesos.Task {
  const { info } = run;
  return {
    name: info.name,
    task_id: info.task_id,
    framework_id: { value: run.frameworkId },
    ...(info.executor === undefined ? {} : { executor_id: info.executor.executor_id }),
    agent_id: info.agent_id,
    state: run.state,
    resources: info.resources,
    statuses: [...run.statuses],
    labels: info.labels,
    discovery: info.discovery,
    container: redactContainerSecrets(info.container),
    user: info.command?.user ?? info.executor?.command?.user ?? framework.info.user,
    health_check: redactHealthCheckSecrets(info.health_check),
    kill_policy: info.kill_policy,
    limits: info.limits,
  };
}

/** Returns the Task fields that describe the next update for the scheduler to acknowledge. */
function sentState(head: mesos.TaskStatus | undefined): Partial<mesos.Task> {
  return head === undefined ? {} : { status_update_state: head.state, status_update_uuid: head.uuid };
}
