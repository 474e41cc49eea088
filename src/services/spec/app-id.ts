/** App and group ids, which are paths such as "/shop/web", and the task and DNS names derived from them. Pure. */

/** Matches one path segment: one or more names joined by dots. */
export const ID_SEGMENT_PATTERN = /^(?:[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)(?:\.[a-z0-9](?:[a-z0-9-]*[a-z0-9])?)*$/;
export const INVALID_JOB_ID_MESSAGE = 'a job id must consist of a-z and 0-9, separated by "-" or "."';
/** Route suffixes, which an app id may not end in. */
const RESERVED: ReadonlySet<string> = new Set(['restart', 'tasks', 'versions']);
/** Maximum id length. Task ids add about 55 characters and are used as directory names, which are limited to 255. */
export const MAX_APP_ID_LENGTH = 200;

/**
 * Trims an id and resolves it to an absolute path without "." or "..". Relative ids are resolved against the group
 * `base`.
 */
export function absoluteId(written: string, base = '/'): string {
  const id = written.trim();
  const path: string[] = [];
  for (const step of `${id.startsWith('/') ? '' : base}/${id}`.split('/')) {
    if (step === '..') path.pop();
    else if (step !== '.' && step !== '') path.push(step);
  }
  return `/${path.join('/')}`;
}

/** Returns the validation error of an absolute app id, or undefined if it is valid. */
export function validateAppId(id: string): string | undefined {
  if (id === '/') return 'an app needs a name: "/" is the root group';
  const last = id.slice(id.lastIndexOf('/') + 1);
  if (RESERVED.has(last)) return `an id cannot end in "${last}", which is reserved for API paths`;
  return validateGroupId(id);
}

export function validateGroupId(id: string): string | undefined {
  if (id.length > MAX_APP_ID_LENGTH) return `the id has ${id.length} characters; the maximum is ${MAX_APP_ID_LENGTH}`;
  const bad = segmentsOf(id).find((segment) => !ID_SEGMENT_PATTERN.test(segment));
  if (bad === undefined) return undefined;
  return `invalid id segment "${bad}": use a-z and 0-9, separated by "-" or "."`;
}

export function segmentsOf(id: string): string[] {
  return id.split('/').filter((segment) => segment !== '');
}

/** Returns the parent group: "/shop" for "/shop/web", and "/" for "/web". */
export function parentGroupId(id: string): string {
  return id.slice(0, id.lastIndexOf('/')) || '/';
}

/** Whether `id` is `group` itself or any descendant of it. */
export function isWithinGroup(id: string, group: string): boolean {
  return group === '/' || id === group || id.startsWith(`${group}/`);
}

/** Returns the prefix of an app's instance ids: "shop_web" for "/shop/web". */
export function instanceIdPrefix(id: string): string {
  return segmentsOf(id).join('_');
}

/** Returns an app's task name, which DNS uses: "web.shop" for "/shop/web". */
export function taskNameOf(id: string): string {
  return segmentsOf(id).reverse().join('.');
}

/** Returns the stored id of a job: `shop.migrate` for `shop/migrate`. */
export function jobIdOfName(name: string): string {
  return name.replace(/^\//, '').replaceAll('/', '.');
}

/** Converts a Compose name, such as `my_shop`, to a valid segment of an app id, such as `my-shop`. */
export function toIdSegment(name: string): string {
  const lower = name.toLowerCase();
  return ID_SEGMENT_PATTERN.test(lower) ? lower : (lower.match(/[a-z0-9]+/g) ?? []).join('-');
}
