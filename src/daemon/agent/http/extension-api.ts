/** Handles `POST /api/mesoctl/v1`, the agent calls that the Mesos API lacks. See docs/reference/extension-api.md. */

import { lstat, realpath } from 'node:fs/promises';
import { getErrorMessage } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { entriesOf } from '../../../base/system/optional-files.js';
import type { Exchange } from '../../../http/exchange.js';
import type { StoredImage } from '../../../runtime/provision/images.js';
import { mayHaveChangedSince } from '../../../runtime/sandbox/log-marks.js';
import { frameworkDir, isPathComponent } from '../../../runtime/sandbox/paths.js';
import * as api from '../../../wire/gen/mesoctl-agent.js';
import { validateAgentExtensionCall } from '../../../wire/validation/agent-extension-call.js';
import type { CallApiDefinition } from '../../http/handle-call.js';
import { EXTENSION_CALL_PERMISSIONS } from '../auth/call-permissions.js';
import { authorizeContainerAction } from '../auth/container-rules.js';
import { isTaskContainer } from '../auth/objects.js';
import type { ImageProgress } from '../images/container-images.js';
import { pruneImages } from '../images/prune-images.js';
import type { UsagePoint } from '../usage/usage-curve.js';
import { diagnoseContainer } from './container-diagnosis.js';
import { describeContainerIo } from './container-io.js';
import type { AgentHandlerContext } from './handler-context.js';
import { NOT_RECOVERED_REJECTION } from './operator-api.js';

export function createAgentExtensionApi(context: AgentHandlerContext): CallApiDefinition<api.Call, api.Response> {
  return {
    realm: 'extension',
    permissions: EXTENSION_CALL_PERMISSIONS,
    call: api.Call,
    response: api.Response,
    admits(exchange) {
      const hasRecovered = context.findView() !== undefined;
      if (!hasRecovered) exchange.reject(NOT_RECOVERED_REJECTION);
      return hasRecovered;
    },
    check: (call) => validateAgentExtensionCall(call) ?? call,
    answer: ({ call, exchange }) => answerLogCall(context, call, exchange) ?? answer(context, call, exchange),
  };
}

async function answer(
  context: AgentHandlerContext,
  { container_usage, prune_images, pull_image, type, with_private_ports }: api.Call,
  exchange: Exchange,
): Promise<api.Response | Rejection> {
  const { findUsage, images } = context;
  if (type === 'LIST_IMAGES') {
    const isVisible = ({ owners }: Pick<StoredImage, 'owners'>) =>
      owners === undefined ||
      exchange.approvesAll('view_roles') ||
      owners.some((value) => exchange.approves('view_roles', { value }));
    const stored = (await images.list()).filter(isVisible);
    return { type, images: stored.map(describeImage), pulls: images.pulls(isVisible).map(describePull) };
  }
  if (type === 'LIST_NETWORKS') return { type, networks: await listNetworks(context, exchange, with_private_ports) };
  if (type === 'CONTAINER_USAGE') {
    const id = container_usage?.container_id ?? { value: '' };
    const view = context.findView();
    const forbidden = view && authorizeContainerAction(exchange, view, 'view', id);
    if (forbidden !== undefined) return forbidden;
    // The root container decides the permission, but the figures are looked up by the container's own id.
    const isStandalone = id.parent === undefined && context.containers.find(id) !== undefined;
    if (!isStandalone && !(view && isTaskContainer(view, id))) return { type };
    const history = context.findIoHistory?.();
    return {
      type,
      usage: findUsage(id.value).map(describePoint),
      working_set_bytes: await context.readWorkingSetBytes?.(id.value),
      ...(container_usage?.diagnose === true && (await diagnoseContainer(context, container_usage))),
      ...(history && view && container_usage && describeContainerIo(history, view, exchange, container_usage)),
    };
  }
  if (type === 'PRUNE_IMAGES') {
    const pruned = await pruneImages(images, prune_images?.excluded_names ?? []);
    return isRejection(pruned) ? pruned : { type, images: pruned.map(describeImage) };
  }
  if (type !== 'PULL_IMAGE' || pull_image === undefined)
    return reject('unimplemented', 'Unknown call type: this agent may be older than the client');
  const left = new AbortController();
  exchange.onAbandoned(() => left.abort());
  try {
    const { docker_config, name } = pull_image;
    return {
      type,
      images: [describeImage(await images.pull(name, docker_config, left.signal, exchange.caller.roles))],
    };
  } catch (error) {
    return reject('conflict', getErrorMessage(error));
  }
}

function answerLogCall(
  context: AgentHandlerContext,
  { get_log_offset, list_sandboxes, read_output, type }: api.Call,
  exchange: Exchange,
): Promise<api.Response | Rejection> | undefined {
  if (type === 'READ_OUTPUT' && read_output !== undefined) return readOutput(context, read_output, exchange);
  if (type === 'LIST_SANDBOXES' && list_sandboxes !== undefined)
    return listSandboxes(context, list_sandboxes, exchange).then((sandboxes) => ({ type, sandboxes }));
  if (type !== 'GET_LOG_OFFSET' || get_log_offset === undefined) return undefined;
  return context.files
    .findLogOffset(get_log_offset.path, get_log_offset.since * 1000, context.fileAuthorizerFor(exchange))
    .then((log_offset) => (isRejection(log_offset) ? log_offset : { type, log_offset }));
}

async function listNetworks(
  { networks }: AgentHandlerContext,
  exchange: Exchange,
  withPrivatePorts = false,
): Promise<api.Network[]> {
  const ports = withPrivatePorts ? await networks?.privatePorts?.describe() : undefined;
  const private_ports = ports?.filter(({ scope }) => exchange.approves('view_roles', { value: scope.role }));
  return ((await networks?.describe()) ?? []).map((one) => (one.kind === 'bridge' ? { ...one, private_ports } : one));
}

/** Handles READ_OUTPUT. Without `peek` it can block the task, so it requires attach permission in addition to sandbox access. */
async function readOutput(
  context: AgentHandlerContext,
  { detach, length, offset, path, peek }: api.Call_ReadOutput,
  exchange: Exchange,
): Promise<api.Response | Rejection> {
  const allows = context.fileAuthorizerFor(
    exchange,
    peek === true ? ['access_sandboxes'] : ['access_sandboxes', 'attach_containers_output'],
  );
  const read = await context.files.readOutput(path, { offset: Number(offset), length, detach, peek }, allows);
  if (isRejection(read)) return read;
  const output = { offset: read.offset, data: read.data, size: read.sizeBytes, has_loss: read.hasLoss };
  return { type: 'READ_OUTPUT', output };
}

function describeImage(image: StoredImage): api.Image {
  const { bytes, containers, createdAtMs, digest, exposedPorts, lastUsedAtMs, names } = image;
  return {
    digest,
    names: [...names],
    size: bytes,
    created_at: createdAtMs === undefined ? undefined : createdAtMs / 1000,
    last_used_at: lastUsedAtMs / 1000,
    container_ids: containers.map((value) => ({ value })),
    exposed_ports: exposedPorts && [...exposedPorts],
  };
}

function describePoint({ at, cpus, memBytes, workingSetBytes }: UsagePoint): api.UsagePoint {
  return { time: at, cpus, mem_bytes: memBytes, working_set_bytes: workingSetBytes };
}

function describePull({ bytes, name, totalBytes }: ImageProgress): api.Pull {
  return { name, size: bytes, total_size: totalBytes };
}

/**
 * Handles LIST_SANDBOXES. It reads the disk, because the agent evicts terminated tasks long before it deletes their
 * sandboxes.
 */
async function listSandboxes(
  context: AgentHandlerContext,
  { executor_id_prefix = '', framework_id: { value: frameworkId }, since = 0 }: api.Call_ListSandboxes,
  exchange: Exchange,
): Promise<api.Sandbox[]> {
  const agentId = context.findView()?.agentInfo.id?.value;
  if (agentId === undefined || !isPathComponent(frameworkId)) return [];
  const allows = context.fileAuthorizerFor(exchange);
  const parent = `${frameworkDir(await realpath(context.config.workDir), { agentId, frameworkId })}/executors`;
  const sandboxes: api.Sandbox[] = [];
  for (const executorId of await entriesOf(parent)) {
    if (!executorId.startsWith(executor_id_prefix)) continue;
    const run = `${parent}/${executorId}/runs/latest`;
    const [link, path] = await Promise.all([lstat(run), realpath(run)]).catch(() => []);
    if (link === undefined || path === undefined || allows?.(path) === false) continue;
    const mayHaveOutput = (name: string) => mayHaveChangedSince(`${path}/${name}`, since * 1000);
    const is_live = context.findView()?.frameworks.get(frameworkId)?.executors.has(executorId) === true;
    // Skips executors that exited before `since`, using the directory's mtime, which is updated on exit. The log check
    // below cannot exclude a task group, whose executor has no logs of its own.
    if (!is_live && !(await mayHaveChangedSince(`${parent}/${executorId}`, since * 1000))) continue;
    if (!(await mayHaveOutput('stdout')) && !(await mayHaveOutput('stderr'))) continue;
    sandboxes.push({ executor_id: { value: executorId }, created_at: link.mtimeMs / 1000, is_live });
  }
  return sandboxes;
}
