/** The `/v2/pods` routes. Pods have no partial updates, and the core treats them as apps. */

import { desiredInstancesOf, type ServicesView } from '../../core/model/view.js';
import type { ServicesChange } from '../../core/protocol/protocol.js';
import { readPod } from '../../formats/marathon/read-pod.js';
import type { App } from '../../records/apps.js';
import { absoluteId, segmentsOf } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isSpecErrors } from '../../spec/spec-errors.js';
import type { ApiRequest, JsonFields } from '../api-request.js';
import { change, deploymentHeader, replyToChangeResult } from '../change.js';
import { toJsonArrayInTimeSlices } from '../in-slices.js';
import { ErrorReply, invalidFieldReply, isErrorReply, jsonReply, type Reply, wrongJsonTypeReply } from '../reply.js';
import { findAppOrPod } from './apps.js';
import { listCurrentAndReservedTasks } from './listed-tasks.js';
import { writeKilledPodInstance, writePodStatus, writePodVersion } from './pod-json.js';
import { instancesToKill } from './tasks.js';

const INSTANCE_ID = /^.+\.(?:instance|marathon)-[^.]+$/;

export async function listPods(request: ApiRequest): Promise<Reply> {
  const pods = podsOf(request).filter(({ isDeleting }) => !isDeleting);
  return {
    status: 200,
    body: await toJsonArrayInTimeSlices(pods, (pod) => [writePodVersion(request.services.view, pod)]),
  };
}

export function showPod(request: ApiRequest, id: string): Reply {
  const pod = findPod(request, id);
  return pod === undefined ? unknownPod(id) : jsonReply(writePodVersion(request.services.view, pod));
}

/** Lists pod statuses. Pods that are being deleted appear as TERMINAL. */
export async function listPodStatuses(request: ApiRequest): Promise<Reply> {
  const write = (pod: App) => [writePodStatus(request.services.view, pod)];
  return { status: 200, body: await toJsonArrayInTimeSlices(podsOf(request), write) };
}

export function showPodStatus(request: ApiRequest, id: string): Reply {
  const { view } = request.services;
  const pod = view.apps.get(id);
  return pod !== undefined && isVisiblePod(request, pod) ? jsonReply(writePodStatus(view, pod)) : unknownPod(id);
}

export function listPodVersions(request: ApiRequest, id: string): Reply {
  if (findPod(request, id) === undefined) return unknownPod(id);
  return jsonReply(request.services.view.versionsOf(id).map(({ version }) => version));
}

export function showPodVersion(request: ApiRequest, id: string, version: string): Reply {
  if (findPod(request, id) === undefined) return unknownPod(id);
  const found = request.services.view.versionsOf(id).find((pod) => pod.version === version);
  return found !== undefined && isVisiblePod(request, found)
    ? jsonReply(writePodVersion(request.services.view, found))
    : unknownPod(id, version);
}

/* ---------------------------------------------------------------- changes */

export async function createPod(request: ApiRequest): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  const id = absoluteId(String(fields.id));
  const reply = await putPod(request, id, (view) => {
    const spec = specOf(request, fields, undefined);
    const isTaken = !isErrorReply(spec) && view.apps.get(id)?.isDeleting === false;
    return isTaken ? new ErrorReply(409, `A pod or an app with id [${id}] already exists.`) : spec;
  });
  if (reply.status !== 200) return reply;
  publishPodEvent(request, 'pod_created_event');
  return { ...reply, status: 201, headers: { ...reply.headers, Location: request.urlOf(id) } };
}

/** Replaces a pod, or creates it if it does not exist. */
export async function updatePod(request: ApiRequest, id: string): Promise<Reply> {
  const fields = await request.readFields();
  if (isErrorReply(fields)) return fields;
  if (typeof fields.id === 'string' && absoluteId(fields.id) !== id)
    return new ErrorReply(400, `'${id}' does not match definition's id ('${fields.id}')`);
  const reply = await putPod(request, id, (view) => {
    const before = view.apps.get(id);
    const existing = before?.isDeleting === false ? before.spec : undefined;
    return specOf(request, fields, existing);
  });
  if (reply.status === 200) publishPodEvent(request, 'pod_updated_event');
  return reply;
}

export async function deletePod(request: ApiRequest, id: string): Promise<Reply> {
  const reply = await change(
    request,
    (view) => {
      const pod = findPod(request, id);
      return pod === undefined ? unknownPod(id) : changeOf(request, view, id, null);
    },
    (answer) =>
      answer.type === 'deployed'
        ? { status: 202, headers: { ...deploymentHeader(answer), Location: request.urlOf(`/${answer.deploymentId}`) } }
        : replyToChangeResult(answer),
  );
  if (reply.status === 202) publishPodEvent(request, 'pod_deleted_event');
  return reply;
}

export function killInstance(request: ApiRequest, id: string, instanceId: string): Promise<Reply> {
  return kill(request, id, [instanceId], ([killed]) =>
    killed === undefined ? new ErrorReply(404, `Task '${instanceId}' does not exist`) : jsonReply(killed),
  );
}

/** Kills the listed instances. Unknown ids are ignored, because another client may have killed them already. */
export async function killInstances(request: ApiRequest, id: string): Promise<Reply> {
  const read = await request.readJson();
  if (isErrorReply(read)) return read;
  const ids = read.value;
  if (!Array.isArray(ids) || !ids.every((one) => typeof one === 'string')) return wrongJsonTypeReply('an array of ids');
  return kill(request, id, ids, (killed) => jsonReply(killed));
}

async function kill(
  request: ApiRequest,
  id: string,
  ids: readonly string[],
  write: (killed: readonly object[]) => Reply,
): Promise<Reply> {
  const bad = ids.find((one) => !INSTANCE_ID.test(one));
  if (bad !== undefined) return invalidFieldReply('Object is not valid', '/', `'${bad}' is not a valid instance id`);
  let killed: readonly object[] = [];
  return change(
    request,
    () => {
      const pod = findPod(request, id);
      if (pod === undefined) return unknownPod(id);
      const tasks = new Map(
        listCurrentAndReservedTasks(request.services.view, pod).map((task) => [task.instance.id, task]),
      );
      const found = [...new Set(ids)].flatMap((one) => tasks.get(one) ?? []);
      killed = found.map(({ instance }) => writeKilledPodInstance(pod, instance));
      const wipe = request.flag('wipe');
      const instances = instancesToKill(found, wipe);
      return { type: 'kill', instances, scale: false, wipe, force: false };
    },
    (answer) => (answer.type === 'done' ? write(killed) : replyToChangeResult(answer)),
  );
}

/** Creates or replaces a pod, and responds with the resulting definition. */
function putPod(request: ApiRequest, id: string, read: (view: ServicesView) => AppSpec | ErrorReply): Promise<Reply> {
  return change(
    request,
    (view) => {
      const spec = read(view);
      return isErrorReply(spec) ? spec : changeOf(request, view, id, spec);
    },
    (answer) => {
      const pod = request.services.view.apps.get(id);
      if (answer.type !== 'deployed' || pod?.spec.pod === undefined) return replyToChangeResult(answer);
      return jsonReply(writePodVersion(request.services.view, pod), { headers: deploymentHeader(answer) });
    },
  );
}

function specOf(
  { permissions, services, warn }: ApiRequest,
  fields: JsonFields,
  existing: AppSpec | undefined,
): AppSpec | ErrorReply {
  const [top] = segmentsOf(absoluteId(String(fields.id)));
  const enforceRole = services.view.groups.get(`/${top}`)?.enforceRole;
  const spec = readPod(fields, {
    existing,
    enforceRole,
    defaults: permissions.defaults,
    onWarnings: warn,
    reportedInstancesOf: (current) => desiredInstancesOf(services.view, current),
  });
  return isSpecErrors(spec) ? new ErrorReply(422, spec.message, { details: spec.details }) : spec;
}

function changeOf(request: ApiRequest, { apps }: ServicesView, id: string, spec: AppSpec | null): ServicesChange {
  return { type: 'apps', apps: [{ id, spec, basedOn: apps.get(id)?.version ?? null }], force: request.flag('force') };
}

/* ---------------------------------------------------------------- shared */

/** Publishes the event that names the client of a pod change, which only the HTTP layer knows. */
function publishPodEvent({ exchange, publish }: ApiRequest, type: string): void {
  publish(type, { clientIp: exchange.remoteIp, uri: exchange.path });
}

function isVisiblePod({ permissions }: ApiRequest, { spec }: App): boolean {
  return spec.pod !== undefined && permissions.maySee(spec);
}

function podsOf(request: ApiRequest): readonly App[] {
  return [...request.services.view.apps.values()].filter((app) => isVisiblePod(request, app));
}

function findPod(request: ApiRequest, id: string): App | undefined {
  const found = findAppOrPod(request, id);
  return found?.spec.pod === undefined ? undefined : found;
}

function unknownPod(id: string, version?: string): ErrorReply {
  return new ErrorReply(404, `Pod '${id}' does not exist${version === undefined ? '' : ` in version ${version}`}`);
}
