/**
 * Stateless validation of extension API calls: type, payload and the constraints documented in mesoctl/api.proto. The
 * master resolves the ids.
 */

import { type Rejection, reject } from '../../base/rejection.js';
import { MAX_TIME_LIMIT_SECONDS } from '../claims.js';
import { quotedExcerpt } from '../decode-error.js';
import type * as api from '../gen/mesoctl-api.js';
import type { ResolveImage } from '../gen/mesoctl-images.js';
import { validateUsageQuery } from '../usage.js';
import {
  missingFieldError,
  type PayloadFieldByCallType,
  validateCallShape,
  withCallErrorPrefix,
} from './call-shape.js';
import { validateClaimCall } from './claim-call.js';
import {
  MAX_LIST_LIMIT,
  MAX_OWNED_DRIVER_VOLUMES,
  MAX_PREFERRED_AGENTS,
  MAX_SILENCE_SECONDS,
  RAFT_MEMBER_NAME_PATTERN,
} from './extension-limits.js';
import { validateMasterCall } from './master-call.js';
import { validateOfferConstraints } from './offer-constraints.js';
import { DEFAULT_ROLE, validateRole } from './roles.js';
import { validateSetScope } from './scope-call.js';
import { validateSecurityCall } from './security-call.js';
import { validateStoreCall } from './store-call.js';
import { validateKillPolicy } from './task.js';
import { validateTeam } from './team-call.js';

const RECEIVER_FORMATS: readonly string[] = ['slack', 'ntfy', 'alertmanager', 'heartbeat', 'alertmanager-heartbeat'];
const MAX_SILENCE_CHARS = 255;
const MAX_HISTORY_ITEMS = 1_000;

export const MAX_ENTITY_REFERENCE_CHARS = 512;
export const MAX_FIND_LIMIT = 100;
const MAX_LIST_FILTER_CHARS = 512;
export const MAX_WHY_FINDINGS = 1000;
/** Sanity limit for resource amounts, far above any real machine. */
const MAX_AMOUNT = 1e12;

/** WHY and SUBSCRIBE need no payload, and then cover the whole cluster. */
const PAYLOADS: PayloadFieldByCallType<api.Call_Type, api.Call> = {
  UNKNOWN: null,
  GET_INFO: null,
  WHY: null,
  SUBSCRIBE: null,
  KILL_TASK: 'kill_task',
  FIND: 'find',
  LIST: 'list',
  MEMBERS: null,
  ADD_MEMBER: 'add_member',
  REMOVE_MEMBER: 'remove_member',
  TRANSFER_LEADERSHIP: 'transfer_leadership',
  CHECK: 'check',
  FRAMEWORK_CALLS: 'framework_calls',
  RESIZE_TASK: 'resize_task',
  WHOAMI: null,
  GET_TICKET: 'get_ticket',
  LIST_USERS: null,
  SET_USER: 'set_user',
  DELETE_USER: 'delete_user',
  LIST_TOKENS: null,
  CREATE_TOKEN: 'create_token',
  DELETE_TOKEN: 'delete_token',
  LIST_NODES: null,
  REVOKE_NODE: 'revoke_node',
  ROTATE_AUTHORITY: null,
  STORE_READ: 'store_read',
  STORE_WRITE: 'store_write',
  STORE_WATCH: 'store_watch',
  LEASE_TAKE: 'lease_take',
  LEASE_RELEASE: 'lease_release',
  LEASE_GET: 'lease_get',
  GET_RELEASES: null,
  GET_USAGE: null,
  SET_SECRET: 'set_secret',
  LIST_SECRETS: null,
  READ_SECRET: 'read_secret',
  DELETE_SECRET: 'delete_secret',
  SET_SCOPE: 'set_scope',
  CLAIM: 'claim',
  RELEASE_CLAIM: 'release_claim',
  LIST_CLAIMS: null,
  SET_RUN_LIMITS: 'set_run_limits',
  SET_PREEMPTIBLE: 'set_preemptible',
  OWN_DRIVER_VOLUMES: 'own_driver_volumes',
  RESOLVE_IMAGE: 'resolve_image',
  PUSH_IMAGE: 'push_image',
  LIST_IMAGES: null,
  PRUNE_IMAGES: 'prune_images',
  SET_TEAM: 'set_team',
  DELETE_TEAM: 'delete_team',
  LIST_TEAMS: null,
  LIST_PROBLEMS: null,
  REPORT_SYMPTOMS: 'report_symptoms',
  LIST_RECEIVERS: null,
  GET_HISTORY: 'get_history',
  RECORD_CHANGES: 'record_changes',
  ADD_RECEIVER: 'add_receiver',
  REMOVE_RECEIVER: 'remove_receiver',
  TEST_RECEIVER: 'test_receiver',
  SET_DESTINATION: 'set_destination',
  SET_SILENCE: 'set_silence',
  GET_SSO: null,
  SET_SSO: 'set_sso',
  DELETE_SSO: null,
  UPDATE: 'update',
};

/** The fields of `Expected` that each call evaluates. UPDATE is listed under the types of its Mesos calls. */
const EXPECTED_FIELDS: Readonly<Record<string, readonly string[]>> = {
  UPDATE_QUOTA: ['quotas'],
  UPDATE_MAINTENANCE_SCHEDULE: ['schedule'],
  SET_RUN_LIMITS: ['run_limits'],
  SET_TEAM: ['team', 'quotas', 'run_limits'],
  SET_SSO: ['provider'],
};

/**
 * Returns a `Failed to validate mesoctl::Call: ...` rejection if the call is invalid. UNKNOWN passes and later gets
 * 501.
 */
export function validateExtensionCall(call: api.Call): Rejection | undefined {
  return withCallErrorPrefix(
    'mesoctl',
    validateCallShape(call, PAYLOADS) ?? validateExpected(call) ?? validatePayload(call),
  );
}

/** Rejects a condition that the call would ignore. */
function validateExpected({ expected = {}, type, update }: api.Call): Rejection | undefined {
  const name = type === 'UPDATE' ? (update?.type ?? 'UNKNOWN') : type;
  if (type === 'UPDATE' && name !== 'UPDATE_QUOTA' && name !== 'UPDATE_MAINTENANCE_SCHEDULE')
    return reject('invalid', "Expecting 'update.type' to be UPDATE_QUOTA or UPDATE_MAINTENANCE_SCHEDULE");
  const fields = { ...expected, quotas: expected.quotas?.[0] };
  const [ignored] = Object.entries(fields).find(([key, value]) => value && !EXPECTED_FIELDS[name]?.includes(key)) ?? [];
  return ignored === undefined || type === 'UNKNOWN'
    ? undefined
    : reject('invalid', `Expecting no 'expected.${ignored}' with ${name}`);
}

function validatePayload(call: api.Call): Rejection | undefined {
  if (call.type === 'SUBSCRIBE')
    return call.subscribe?.kinds?.includes('UNKNOWN_KIND')
      ? unknownKind('subscribe.kinds', 'AGENTS, FRAMEWORKS, TASKS, OFFERS, ROLES, SECRETS or TEAMS')
      : undefined;
  if (call.type === 'KILL_TASK' && call.kill_task !== undefined) return validateKill(call.kill_task);
  if (call.type === 'RESIZE_TASK' && call.resize_task !== undefined) return validateResize(call.resize_task);
  if (call.type === 'GET_USAGE') return validateUsageQuery(call.get_usage ?? {});
  if (call.type === 'WHY' && call.why !== undefined) return validateWhy(call.why);
  if (call.type === 'FIND' && call.find !== undefined) return validateFind(call.find);
  if (call.type === 'LIST' && call.list !== undefined) return validateList(call.list);
  if (call.type === 'CHECK' && call.check !== undefined) return validateMasterCall(call.check);
  if (call.type === 'UPDATE' && call.update !== undefined) return validateMasterCall(call.update);
  if (call.type === 'FRAMEWORK_CALLS' && call.framework_calls?.framework_id.value === '')
    return missingFieldError('framework_calls.framework_id.value');
  if (call.type === 'ADD_MEMBER' && call.add_member !== undefined) return validateNewMember(call.add_member);
  if (call.type === 'SET_SCOPE' && call.set_scope !== undefined) return validateSetScope(call.set_scope);
  if (call.type === 'OWN_DRIVER_VOLUMES') return validateDriverVolumes(call.own_driver_volumes ?? {});
  if (call.type === 'RESOLVE_IMAGE' && call.resolve_image !== undefined) return validateImageLookup(call.resolve_image);
  return (
    validateSecurityCall(call) ??
    validateStoreCall(call) ??
    validateHistoryCall(call) ??
    validateClaimCall(call) ??
    (call.set_team && validateTeam(call.set_team.team))
  );
}

function validateImageLookup({ agent_ids = [], name, pull, role, timeout_ms }: ResolveImage): Rejection | undefined {
  if (name === '' || name.length > MAX_ENTITY_REFERENCE_CHARS)
    return reject('invalid', `Expecting 'resolve_image.name' to have 1 to ${MAX_ENTITY_REFERENCE_CHARS} characters`);
  if (pull === true ? agent_ids.length !== 1 : agent_ids.length > MAX_PREFERRED_AGENTS)
    return reject(
      'invalid',
      `Expecting at most ${MAX_PREFERRED_AGENTS} 'resolve_image.agent_ids', and one with 'pull'`,
    );
  if (timeout_ms !== undefined && (timeout_ms < 1000 || timeout_ms > 3_600_000))
    return reject('invalid', "Expecting 'resolve_image.timeout_ms' to be 1000 to 3600000");
  return validateRole(role);
}

function validateDriverVolumes({ volumes = [] }: api.Call_OwnDriverVolumes): Rejection | undefined {
  if (volumes.length > MAX_OWNED_DRIVER_VOLUMES)
    return reject('invalid', `Expecting at most ${MAX_OWNED_DRIVER_VOLUMES} 'own_driver_volumes.volumes'`);
  return volumes
    .map(({ name, role }) => (name === '' ? missingFieldError('own_driver_volumes.volumes.name') : validateRole(role)))
    .find(Boolean);
}

/** `resources` is validated later, when it is parsed (offers/resources/validation). */
function validateWhy(why: api.Call_Why): Rejection | undefined {
  const { role, framework_id, agent_id, constraints, limits = {}, max_findings } = why;
  if (framework_id?.value === '') return missingFieldError('why.framework_id.value');
  if (agent_id?.value === '') return missingFieldError('why.agent_id.value');
  if (max_findings !== undefined && max_findings > MAX_WHY_FINDINGS)
    return reject('invalid', `Expecting 'why.max_findings' to be at most ${MAX_WHY_FINDINGS}`);
  for (const [name, { value }] of Object.entries(limits))
    if (Number.isNaN(value) || value < 0)
      return reject('invalid', `Expecting 'why.limits' of ${quotedExcerpt(name)} to be a number of at least 0`);
  const roleError = role === undefined ? undefined : validateRole(role);
  if (roleError !== undefined || constraints === undefined) return roleError;
  return validateOfferConstraints({ role_constraints: { [role ?? DEFAULT_ROLE]: constraints } });
}

function validateList({ filter = '', kind, limit }: api.Call_List): Rejection | undefined {
  if (kind !== 'AGENTS' && kind !== 'TASKS' && kind !== 'OFFERS')
    return unknownKind('list.kind', 'AGENTS, TASKS or OFFERS');
  if (limit < 1 || limit > MAX_LIST_LIMIT)
    return reject('invalid', `Expecting 'list.limit' to be 1 to ${MAX_LIST_LIMIT}`);
  return filter.length > MAX_LIST_FILTER_CHARS
    ? reject('invalid', `Expecting 'list.filter' to have at most ${MAX_LIST_FILTER_CHARS} characters`)
    : undefined;
}

function validateNewMember({ name, raft_address }: api.Call_AddMember): Rejection | undefined {
  if (!RAFT_MEMBER_NAME_PATTERN.test(name))
    return reject('invalid', "Expecting 'add_member.name' to be 1 to 63 letters, digits, dots, dashes and underscores");
  return /^(?:\[[0-9a-fA-F:.%]+\]|[^\s:/]+):\d{1,5}$/.test(raft_address)
    ? undefined
    : reject('invalid', "Expecting 'add_member.raft_address' to be HOST:PORT");
}

function unknownKind(path: string, kinds: string): Rejection {
  return reject('invalid', `Expecting '${path}' to be ${kinds}`);
}

function validateKill({ task_id, kill_policy }: api.Call_KillTask): Rejection | undefined {
  if (task_id.value === '') return missingFieldError('kill_task.task_id.value');
  return kill_policy === undefined ? undefined : validateKillPolicy(kill_policy);
}

function validateResize(call: api.Call_ResizeTask): Rejection | undefined {
  const { cpus, dry_run, mem_mb, task_id, time_limit_seconds: seconds } = call;
  if (task_id.value === '') return missingFieldError('resize_task.task_id.value');
  if (seconds !== undefined)
    return seconds > 0 && seconds < MAX_TIME_LIMIT_SECONDS && (cpus ?? mem_mb) === undefined && dry_run !== true
      ? undefined
      : reject(
          'invalid',
          `Expecting 'resize_task.time_limit_seconds' to be between 0 and ${MAX_TIME_LIMIT_SECONDS}, without 'cpus', 'mem_mb' or 'dry_run'`,
        );
  if (cpus === undefined && mem_mb === undefined)
    return reject('invalid', "Expecting 'resize_task.cpus' or 'resize_task.mem_mb'");
  for (const [name, amount] of Object.entries({ cpus, mem_mb }))
    if (amount !== undefined && !(amount >= 0.001 && amount <= MAX_AMOUNT))
      return reject('invalid', `Expecting 'resize_task.${name}' to be between 0.001 and ${MAX_AMOUNT}`);
  return undefined;
}

function validateFind({ kind, reference, limit, framework_id }: api.Call_Find): Rejection | undefined {
  if (kind === 'UNKNOWN_KIND' || kind === 'SECRETS' || kind === 'TEAMS')
    return unknownKind('find.kind', 'AGENTS, FRAMEWORKS, TASKS, OFFERS or ROLES');
  if (reference.length > MAX_ENTITY_REFERENCE_CHARS)
    return reject('invalid', `Expecting 'find.reference' to have at most ${MAX_ENTITY_REFERENCE_CHARS} characters`);
  if (limit !== undefined && limit > MAX_FIND_LIMIT)
    return reject('invalid', `Expecting 'find.limit' to be at most ${MAX_FIND_LIMIT}`);
  if (framework_id !== undefined && kind !== 'TASKS' && kind !== 'OFFERS')
    return reject('invalid', "Expecting 'find.framework_id' only for TASKS and OFFERS");
  return undefined;
}

function validateSilence({ reason = '', role, seconds, subject }: NonNullable<api.Call['set_silence']>) {
  const { id, kind, name } = subject;
  const isSubject = kind === 'app' ? /^(\/[\w.-]+)+$/.test(id) : kind === 'project' && /^[\w-]+$/.test(id);
  if (!isSubject || name !== undefined)
    return reject('invalid', "Expecting 'set_silence.subject' to be only a project's name or an app's absolute ID");
  if (Math.max(id.length, reason.length) > MAX_SILENCE_CHARS)
    return reject('invalid', `Expecting the name and the reason to have at most ${MAX_SILENCE_CHARS} characters`);
  if (seconds > MAX_SILENCE_SECONDS)
    return reject('invalid', `Expecting 'set_silence.seconds' to be at most ${MAX_SILENCE_SECONDS}`);
  if (role !== undefined) return validateRole(role);
  return seconds === 0 ? undefined : reject('invalid', "Expecting 'set_silence.role' to be present");
}

/** Validates the calls of mesoctl/history.proto. */
function validateHistoryCall(call: api.Call): Rejection | undefined {
  const { add_receiver, get_history, record_changes, remove_receiver, test_receiver } = call;
  const { changes_since = 0, limit = 1, since = 0, until = since } = get_history ?? {};
  const { changes = [] } = record_changes ?? {};
  if (![changes_since, since, until, ...changes.map(({ time }) => time)].every(Number.isFinite) || until < since)
    return reject('invalid', "Expecting finite times, and 'until' not before 'since'");
  if (limit < 1 || Math.max(limit, changes.length) > MAX_HISTORY_ITEMS)
    return reject('invalid', `Expecting 'limit' and the number of 'changes' to be 1 to ${MAX_HISTORY_ITEMS}`);
  if (add_receiver !== undefined && !RECEIVER_FORMATS.includes(add_receiver.format))
    return reject('invalid', `Expecting 'add_receiver.format' to be one of ${RECEIVER_FORMATS.join(', ')}`);
  if (call.type === 'SET_SILENCE' && call.set_silence !== undefined) return validateSilence(call.set_silence);
  const named = add_receiver ?? remove_receiver ?? test_receiver;
  if (named !== undefined && !/^[A-Za-z0-9][\w.-]{0,62}$/.test(named.name))
    return reject(
      'invalid',
      "Expecting the receiver's name to be 1 to 63 letters, digits, dots, dashes and underscores",
    );
  return named?.role === undefined ? undefined : validateRole(named.role);
}
