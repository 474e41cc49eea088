/**
 * Parses the Mesos JSON of --acls: `{"permissive": true, "ACTION": [{"principals": ENTITY, "OBJECT": ENTITY}]}`. Unlike
 * Mesos, it rejects unknown keys, because ignoring a typo could leave an action unprotected.
 */
import { isJsonObject } from '../../base/json-object.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { findNearest } from '../../base/text/nearest.js';
import { GET_ENDPOINTS_ACL_PATHS, isMesosAction, MESOS_ACTIONS, type MesosActionName } from './actions.js';
import { type AclEntity, type AclRule, toAclValues } from './matching.js';

export interface Acls {
  /** Whether requests that match no rule are allowed. */
  readonly permissive: boolean;
  readonly rules: ReadonlyMap<MesosActionName, readonly AclRule[]>;
}

/** Validates already parsed JSON and converts it to rules. */
export function parseAcls(value: unknown): Acls | Rejection {
  if (!isJsonObject(value)) return reject('invalid', 'must be a JSON object of actions and their rules');
  const { permissive = true, ...actions } = value;
  if (!['true', 'false'].includes(String(permissive))) return reject('invalid', '"permissive" must be true or false');
  const rules = new Map<MesosActionName, readonly AclRule[]>();
  for (const [name, list] of Object.entries(actions)) {
    if (!isMesosAction(name))
      return reject('invalid', `unknown action "${name}"${suggestionFor(name, Object.keys(MESOS_ACTIONS))}`);
    const read = readRules(name, list);
    if (isRejection(read)) return read;
    rules.set(name, read);
  }
  // Mesos also parses the string "false" as false.
  return { permissive: String(permissive) === 'true', rules };
}

function readRules(action: MesosActionName, list: unknown): readonly AclRule[] | Rejection {
  const rules: AclRule[] = [];
  for (const [i, item] of listOf(list).entries()) {
    const rule = readRule(action, item);
    if (isRejection(rule))
      return reject('invalid', rule.code === 'malformed' ? `${action}[${i}] ${rule.message}` : rule.message);
    rules.push(rule);
  }
  return rules;
}

/** Parses one rule. The caller prefixes a 'malformed' rejection with the rule's position. */
function readRule(action: MesosActionName, item: unknown): AclRule | Rejection {
  const { object } = MESOS_ACTIONS[action];
  const known = ['principals', object];
  if (!isJsonObject(item)) return reject('malformed', `must be an object with "principals" and "${object}"`);
  const unknown = Object.keys(item).find((key) => !known.includes(key));
  if (unknown !== undefined)
    return reject('malformed', `has unknown key "${unknown}"; expected "principals" and "${object}"`);
  const missing = known.find((key) => item[key] === undefined);
  if (missing !== undefined) return reject('malformed', `is missing "${missing}"`);
  const principals = readColumn(item.principals, 'principals', false);
  if (isRejection(principals)) return principals;
  const objects = readColumn(item[object], object, object === 'roles');
  return isRejection(objects) ? objects : (checkObjects(action, objects) ?? { principals, objects });
}

/** Validates a rule's objects, with the error messages of Mesos. */
function checkObjects(action: MesosActionName, objects: AclEntity): Rejection | undefined {
  if (typeof objects === 'string') return undefined;
  const { rule, whole } = MESOS_ACTIONS[action];
  if (whole) return reject('invalid', `ACL.${rule} type must be either NONE or ANY`);
  if (action !== 'get_endpoints') return undefined;
  const path = [...objects.names].find((name) => !GET_ENDPOINTS_ACL_PATHS.has(name));
  return path === undefined ? undefined : reject('invalid', `Path: '${path}' is not an authorizable path`);
}

/**
 * Parses `{"values": [...]}`, `{"type": "ANY"}` or `{"type": "NONE"}`. With ANY or NONE, values are ignored, as in
 * Mesos.
 */
function readColumn(entity: unknown, key: string, hierarchical: boolean): AclEntity | Rejection {
  const shape = `"${key}" must be {"values": [...]}, {"type": "ANY"} or {"type": "NONE"}`;
  if (!isJsonObject(entity) || Object.keys(entity).some((name) => name !== 'type' && name !== 'values'))
    return reject('malformed', shape);
  const { type = 'SOME', values = [] } = entity;
  if (type === 'ANY') return 'any';
  if (type === 'NONE') return 'none';
  const list = listOf(values);
  if (type !== 'SOME' || !list.every((one) => typeof one === 'string')) return reject('malformed', shape);
  return toAclValues(list, hierarchical);
}

/** Mesos accepts a single value in place of a list. */
function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [value];
}

function suggestionFor(typed: string, known: readonly string[]): string {
  const nearest = findNearest(typed, known);
  return nearest === undefined ? '' : `: did you mean "${nearest}"?`;
}
