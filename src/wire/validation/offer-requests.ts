/** Parses and validates the updates of offer requests in a REQUEST call. Unknown fields are ignored, as in Mesos. */
import { isJsonObject } from '../../base/json-object.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { quotedExcerpt } from '../decode-error.js';
import type * as mesos from '../gen/mesos.js';
import * as scheduler from '../gen/scheduler.js';
import { decodeJsonValue } from '../json/json.js';
import {
  OFFER_REQUEST_LIMITS as LIMITS,
  OFFER_REQUESTS_RESOURCE,
  type OfferRequest,
  type OfferRequestUpdate,
} from '../offer-requests.js';
import { type RegexLimits, validateOfferConstraints } from './offer-constraints.js';

const MAX_MINIMUM_NAMES = 64;
const MAX_NAME_CHARS = 255;

type Rule = readonly [isValid: (value: unknown) => boolean, expected: string];

const isName = (value: unknown) => typeof value === 'string' && value.length <= MAX_NAME_CHARS;
const isAmount = (value: unknown) => Number.isFinite(value) && Number(value) >= 0;
const optional = ([isValid, expected]: Rule): Rule => [(value) => value === undefined || isValid(value), expected];
const listOf = (isItem: Rule[0], max: number, items: string): Rule => [
  (value) => Array.isArray(value) && value.length <= max && value.every(isItem),
  `a list of at most ${max} ${items}`,
];

const INTEGER: Rule = [Number.isSafeInteger, 'an integer'];
const BOOLEAN: Rule = [(value) => typeof value === 'boolean', 'true or false'];
const AGENT_IDS = optional(listOf(isName, LIMITS.agentIds, 'agent ids'));

const UPDATE_RULES: Record<keyof OfferRequestUpdate, Rule> = {
  role: [(value) => typeof value === 'string', 'a string'],
  sequence: INTEGER,
  isWhole: BOOLEAN,
  requests: listOf(isJsonObject, LIMITS.requests, 'objects'),
  withdrawn: listOf(Number.isSafeInteger, LIMITS.requests, 'integers'),
};

const REQUEST_RULES: Record<keyof OfferRequest, Rule> = {
  id: INTEGER,
  count: [
    (value) => Number.isInteger(value) && Number(value) >= 1 && Number(value) <= LIMITS.count,
    `an integer from 1 to ${LIMITS.count}`,
  ],
  priority: [Number.isFinite, 'a number'],
  prefers: [(value) => value === 'empty' || value === 'full', "'empty' or 'full'"],
  minimum: optional([isMinimum, `an object of at most ${MAX_MINIMUM_NAMES} amounts that are not negative`]),
  withoutGpus: optional(BOOLEAN),
  constraints: optional([isJsonObject, 'an object']),
  agentIds: AGENT_IDS,
  excludedAgentIds: AGENT_IDS,
};

export function parseOfferRequestUpdates(
  requests: readonly mesos.Request[],
  limits: RegexLimits,
): readonly OfferRequestUpdate[] | Rejection {
  const refuse = (reason: string) => reject('invalid', `cannot request offers: ${reason}`);
  const updates = new Map<string, OfferRequestUpdate>();
  for (const { name, set } of requests.flatMap(({ resources = [] }) => resources)) {
    if (name !== OFFER_REQUESTS_RESOURCE) continue;
    if (set === undefined) return refuse(`the resource '${name}' must be a set`);
    for (const text of set.item ?? []) {
      const update = parseUpdate(text, limits);
      if (typeof update === 'string') return refuse(update);
      if (updates.has(update.role))
        return refuse(`role ${quotedExcerpt(update.role)} has two updates; send them in separate calls`);
      updates.set(update.role, update);
    }
  }
  return [...updates.values()];
}

/** Returns the update, or the reason why it is invalid. */
function parseUpdate(text: string, limits: RegexLimits): OfferRequestUpdate | string {
  let update: OfferRequestUpdate;
  try {
    update = JSON.parse(text) as OfferRequestUpdate;
  } catch {
    return `the update ${quotedExcerpt(text)} is not valid JSON`;
  }
  const invalidReason = findBrokenRule(update, UPDATE_RULES);
  if (invalidReason !== undefined) return invalidReason;
  const ids = new Set(update.withdrawn);
  const requests: OfferRequest[] = [];
  for (const [index, listed] of update.requests.entries()) {
    const request = findBrokenRule(listed, REQUEST_RULES) ?? decodeConstraints(listed, update.role, limits);
    if (typeof request === 'string') return `requests[${index}]: ${request}`;
    if (ids.has(request.id)) return `the id ${request.id} must occur only once in 'requests' and 'withdrawn'`;
    ids.add(request.id);
    requests.push(request);
  }
  return { ...update, requests };
}

function findBrokenRule(value: unknown, rules: Readonly<Record<string, Rule>>): string | undefined {
  if (!isJsonObject(value)) return 'an update must be a JSON object';
  for (const [key, [isValid, expected]] of Object.entries(rules))
    if (!isValid(value[key])) return `'${key}' must be ${expected}`;
  return undefined;
}

function isMinimum(value: unknown): boolean {
  if (!isJsonObject(value)) return false;
  const amounts = Object.entries(value);
  return amounts.length <= MAX_MINIMUM_NAMES && amounts.every(([name, amount]) => isName(name) && isAmount(amount));
}

function decodeConstraints(request: OfferRequest, role: string, limits: RegexLimits): OfferRequest | string {
  if (request.constraints === undefined) return request;
  const constraints = decodeJsonValue(scheduler.OfferConstraints_RoleConstraints, request.constraints);
  if (isRejection(constraints)) return constraints.message;
  const { length } = (constraints.groups ?? []).flatMap(({ attribute_constraints = [] }) => attribute_constraints);
  if (length > LIMITS.constraints) return `'constraints' must have at most ${LIMITS.constraints} attribute constraints`;
  const invalid = validateOfferConstraints({ role_constraints: { [role]: constraints } }, limits);
  return invalid?.message ?? { ...request, constraints };
}
