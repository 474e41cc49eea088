/** Ids of apps and groups: paths as "/shop/web", and what tasks and DNS make of them. Pure. */

/** A name, or several with dots between them. */
export const SEGMENT = /^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/;
export const JOB_ID_RULE = 'the id of a job has a to z, 0 to 9, "-" and "." between them';
/** Routes end in them. */
const RESERVED: ReadonlySet<string> = new Set(['restart', 'tasks', 'versions']);
/** The ids of its tasks have some 55 letters more, and are names of directories, which take 255. */
export const MAX_LENGTH = 200;

/** Absolute, without "." and "..", and without blanks around it; `base`: the group that a relative id is meant in. */
export function absoluteId(written: string, base = '/'): string {
  const id = written.trim();
  const path: string[] = [];
  for (const step of `${id.startsWith('/') ? '' : base}/${id}`.split('/')) {
    if (step === '..') path.pop();
    else if (step !== '.' && step !== '') path.push(step);
  }
  return `/${path.join('/')}`;
}

/** Why an absolute id can be no app's; undefined: it can. */
export function faultOfAppId(id: string): string | undefined {
  if (id === '/') return 'an app needs a name: "/" is the group of all';
  const last = id.slice(id.lastIndexOf('/') + 1);
  if (RESERVED.has(last)) return `an id cannot end in "${last}": addresses of the API do`;
  return faultOfGroupId(id);
}

export function faultOfGroupId(id: string): string | undefined {
  if (id.length > MAX_LENGTH) return `it has ${id.length} letters, and ${MAX_LENGTH} are allowed`;
  const bad = segmentsOf(id).find((segment) => !SEGMENT.test(segment));
  if (bad === undefined) return undefined;
  return `"${bad}" is no part of an id: use a to z, 0 to 9, "-" and "." between them`;
}

export function segmentsOf(id: string): string[] {
  return id.split('/').filter((segment) => segment !== '');
}

/** Of "/shop/web" "/shop"; of "/web" "/". */
export function parentOf(id: string): string {
  return id.slice(0, id.lastIndexOf('/')) || '/';
}

/** Also of what is further below, and of itself. */
export function isWithin(id: string, group: string): boolean {
  return group === '/' || id === group || id.startsWith(`${group}/`);
}

/** "shop_web", the beginning of the ids of its instances. */
export function taskPrefixOf(id: string): string {
  return segmentsOf(id).join('_');
}

/** "web.shop", the name of its tasks, by which DNS knows them. */
export function taskNameOf(id: string): string {
  return segmentsOf(id).reverse().join('.');
}
