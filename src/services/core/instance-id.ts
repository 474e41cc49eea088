/**
 * Builds and parses ids in Marathon's format: "shop_web.instance-UUID" for an instance and
 * "shop_web.instance-UUID._app.2" for a task. Pod tasks use the container name instead of "_app".
 */

const MARK = '.instance-';
/** The container segment of an app's task id. It is not a valid container name, so it cannot collide with one. */
const OF_AN_APP = '_app';
const TASK = /^(.+\.instance-[^.]+)\.(_app|[a-z0-9-]+)\.(\d+)$/;

export function instanceIdOf(appId: string, uuid: string): string {
  return `${appId.slice(1).replaceAll('/', '_')}${MARK}${uuid}`;
}

export function appIdOf(instanceId: string): string {
  return `/${instanceId.slice(0, instanceId.lastIndexOf(MARK)).replaceAll('_', '/')}`;
}

export function uuidOf(instanceId: string): string {
  return instanceId.slice(instanceId.lastIndexOf(MARK) + MARK.length);
}

export interface TaskName {
  readonly instanceId: string;
  readonly incarnation: number;
  /** Container name, for pod tasks only. */
  readonly container?: string | undefined;
}

export function containerTaskIdOf({ instanceId, incarnation }: TaskName, container = OF_AN_APP): string {
  return `${instanceId}.${container}.${incarnation}`;
}

/**
 * Returns a pod's executor id. It differs per incarnation, because the previous executor may still be running with
 * other ports.
 */
export function executorIdOf({ instanceId, incarnation }: TaskName): string {
  const at = instanceId.lastIndexOf(MARK);
  return `instance-${instanceId.slice(0, at)}.${instanceId.slice(at + MARK.length)}.${incarnation}`;
}

/** Returns undefined if `taskId` does not belong to an app or pod. */
export function parseTaskId(taskId: string): TaskName | undefined {
  const parts = TASK.exec(taskId);
  if (parts === null) return undefined;
  const [, instanceId = '', container, incarnation] = parts;
  return { instanceId, incarnation: Number(incarnation), container: container === OF_AN_APP ? undefined : container };
}
