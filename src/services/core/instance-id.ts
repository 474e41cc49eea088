/** Names of instances and tasks, as Marathon makes them: "shop_web.instance-UUID" and "shop_web.instance-UUID._app.2"; in a pod each container has its name in place of "_app". */

const MARK = '.instance-';
/** No container can be called so. */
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
  /** Of a pod. */
  readonly container?: string | undefined;
}

export function containerTaskIdOf({ instanceId, incarnation }: TaskName, container = OF_AN_APP): string {
  return `${instanceId}.${container}.${incarnation}`;
}

/** Of a pod. One for each incarnation: that of the last one may still be there, with other ports. */
export function executorIdOf({ instanceId, incarnation }: TaskName): string {
  const at = instanceId.lastIndexOf(MARK);
  return `instance-${instanceId.slice(0, at)}.${instanceId.slice(at + MARK.length)}.${incarnation}`;
}

/** undefined: no task of an app. */
export function parseTaskId(taskId: string): TaskName | undefined {
  const parts = TASK.exec(taskId);
  if (parts === null) return undefined;
  const [, instanceId = '', container, incarnation] = parts;
  return { instanceId, incarnation: Number(incarnation), container: container === OF_AN_APP ? undefined : container };
}
