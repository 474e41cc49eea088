/** Publishes events to the event streams, with Marathon's names and fields. Rollout events are a mesoctl extension. */
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Rollout } from '../../records/apps.js';
import type { Instance } from '../../records/instances.js';
import type { Deployment } from '../model/records.js';
import type { PublishedEvent } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';
import { marathonConditionOf } from './condition.js';
import { createIsPodPredicate, deploymentStepToJson } from './pod-actions.js';

type Body = Readonly<Record<string, unknown>>;

/** Publishes an event. If its body has an `appId` or `runSpecId`, it goes to the subscribers who may see that app. */
export function publishEvent(context: ServicesContext, type: string, body: Body, isExtension = false): void {
  const spec = context.state.apps.get(String(body.appId ?? body.runSpecId))?.spec;
  publish(context, { isExtension, type, body, subjects: spec && [spec] });
}

function publish(context: ServicesContext, { body, isExtension, subjects, type }: Omit<PublishedEvent, 'at'>): void {
  const event = { isExtension, type, body, subjects, at: context.now.unixMs };
  context.outbox.push({ type: 'afterPersist', kind: 'publish', event });
}

/** Publishes `instance_changed_event`. Pass `condition` for a terminal condition, which no phase represents. */
export function publishInstanceChange(
  context: ServicesContext,
  instance: Instance,
  condition: string = marathonConditionOf(instance),
): void {
  const { id, appId, configId, place } = instance;
  publishEvent(context, 'instance_changed_event', {
    instanceId: id,
    condition,
    runSpecId: appId,
    agentId: place?.agentId ?? null,
    host: place?.host ?? null,
    runSpecVersion: configId,
  });
}

export function publishStatusUpdate(context: ServicesContext, instance: Instance, status: mesos.TaskStatus): void {
  const { appId, configId, place } = instance;
  publishEvent(context, 'status_update_event', {
    slaveId: status.agent_id?.value ?? place?.agentId ?? '',
    taskId: status.task_id.value,
    taskStatus: status.state,
    message: status.message ?? '',
    appId,
    host: place?.host ?? '',
    ipAddresses: instance.task?.addresses ?? [],
    ports: (place?.ports ?? []).filter((port) => port !== null),
    version: configId,
  });
}

interface AboutDeployment {
  readonly step?: Deployment['steps'][number];
  readonly reason?: string;
}

export function publishDeploymentEvent(
  context: ServicesContext,
  type: string,
  deployment: Deployment,
  { step, ...more }: AboutDeployment = {},
): void {
  const { id, version, steps } = deployment;
  const isPod = createIsPodPredicate(context.state, deployment);
  const plan = { id, steps: steps.map((one) => deploymentStepToJson(one, isPod)), version, original: {}, target: {} };
  const body = { id, plan, ...(step === undefined ? {} : { currentStep: deploymentStepToJson(step, isPod) }), ...more };
  const specs = deployment.affectedApps.map((app) => (context.state.apps.get(app) ?? deployment.original[app])?.spec);
  const subjects = specs.filter((spec) => spec !== undefined);
  publish(context, {
    isExtension: false,
    type,
    body,
    subjects: subjects.length === specs.length ? subjects : undefined,
  });
}

export function publishRolloutChange(context: ServicesContext, rollout: Rollout): void {
  publishEvent(context, 'rollout_changed_event', { ...rollout }, true);
}
