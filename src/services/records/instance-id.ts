/**
 * Builds and parses ids in Marathon's format: "shop_web.instance-UUID" for an instance and
 * "shop_web.instance-UUID._app.2" for a task. Pod tasks use the container name instead of "_app".
 */

const INSTANCE_SEPARATOR = '.instance-';
/** The container segment of an app's task id. It is not a valid container name, so it cannot collide with one. */
const APP_CONTAINER_NAME = '_app';
const TASK = /^(.+\.instance-[^.]+)\.(_app|[a-z0-9-]+)\.(\d+)$/;

export function formatInstanceId(appId: string, uuid: string): string {
  return `${appId.slice(1).replaceAll('/', '_')}${INSTANCE_SEPARATOR}${uuid}`;
}

export function appIdFromInstanceId(instanceId: string): string {
  const prefix = instanceId.slice(0, instanceId.lastIndexOf(INSTANCE_SEPARATOR));
  // Underscores encode slashes, except in the id of a shared volume (which contains ':'), where they are literal.
  return `/${prefix.includes(':') ? prefix : prefix.replaceAll('_', '/')}`;
}

export function uuidOf(instanceId: string): string {
  return instanceId.slice(instanceId.lastIndexOf(INSTANCE_SEPARATOR) + INSTANCE_SEPARATOR.length);
}

export interface ParsedTaskId {
  readonly instanceId: string;
  readonly incarnation: number;
  /** Container name, for pod tasks only. */
  readonly container?: string | undefined;
}

export function formatContainerTaskId(
  { instanceId, incarnation }: ParsedTaskId,
  container = APP_CONTAINER_NAME,
): string {
  return `${instanceId}.${container}.${incarnation}`;
}

/**
 * Returns a pod's executor id. It differs per incarnation, because the previous executor may still be running with
 * other ports.
 */
export function formatPodExecutorId({ instanceId, incarnation }: ParsedTaskId): string {
  const at = instanceId.lastIndexOf(INSTANCE_SEPARATOR);
  return `instance-${instanceId.slice(0, at)}.${instanceId.slice(at + INSTANCE_SEPARATOR.length)}.${incarnation}`;
}

/** Returns undefined if `taskId` does not belong to an app or pod. */
export function parseTaskId(taskId: string): ParsedTaskId | undefined {
  const parts = TASK.exec(taskId);
  if (parts === null) return undefined;
  const [, instanceId = '', container, incarnation] = parts;
  return {
    instanceId,
    incarnation: Number(incarnation),
    container: container === APP_CONTAINER_NAME ? undefined : container,
  };
}
