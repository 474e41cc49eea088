/** Builds the master's WHY call for a task that has not been placed. Pure. */

import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type { Call_Why } from '../../wire/gen/mesoctl-api.js';
import type * as scheduler from '../../wire/gen/scheduler.js';
import { validateOfferConstraints } from '../../wire/validation/offer-constraints.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';

const RESOURCE_NAMES = ['cpus', 'mem', 'disk', 'gpus', 'ports'] as const;

/** Builds the call for an app or job. It omits constraints that the master cannot evaluate: the scheduler reports those. */
export function buildPlacementQuery(
  amounts: Readonly<Partial<Record<(typeof RESOURCE_NAMES)[number], number>>>,
  role: string,
  where: readonly string[] = [],
): Call_Why {
  const resources = RESOURCE_NAMES.flatMap((name) => {
    const value = amounts[name] ?? 0;
    return value === 0 ? [] : [{ name, type: 'SCALAR' as const, scalar: { value } }];
  });
  const constraints = parsePlacementConstraints(where);
  return { role, resources, constraints: isRejection(constraints) ? undefined : constraints };
}

/** Parses texts such as `rack=b2` into offer constraints, all of which must hold. */
export function parsePlacementConstraints(
  texts: readonly string[],
): scheduler.OfferConstraints_RoleConstraints | Rejection | undefined {
  if (texts.length === 0) return undefined;
  const wanted: Wanted[] = [];
  for (const parsed of texts.map(parseConstraint)) {
    if (isRejection(parsed)) return parsed;
    wanted.push(parsed);
  }
  const constraints = { groups: groupsOf(wanted) };
  return validateOfferConstraints({ role_constraints: { [DEFAULT_ROLE]: constraints } }) ?? constraints;
}

const PSEUDO: Readonly<Record<string, scheduler.AttributeConstraint_Selector_PseudoattributeType>> = {
  hostname: 'HOSTNAME',
  region: 'REGION',
  zone: 'ZONE',
};

/** Fault domain fields that many clusters set as attributes instead. An agent's attribute takes precedence. */
const ALSO_ATTRIBUTES = ['region', 'zone'];

interface Wanted {
  readonly name: string;
  readonly predicate: scheduler.AttributeConstraint_Predicate;
}

/** Returns one constraint group for each combination of region and zone as an attribute or as a fault domain field. */
function groupsOf(wanted: readonly Wanted[]): scheduler.OfferConstraints_RoleConstraints_Group[] {
  const double = ALSO_ATTRIBUTES.filter((name) => wanted.some((one) => one.name === name));
  let combinations: readonly (readonly string[])[] = [[]];
  for (const name of double) combinations = combinations.flatMap((attributes) => [[...attributes, name], attributes]);
  return combinations.map((attributes) => {
    const selectorOf = (name: string): scheduler.AttributeConstraint_Selector =>
      PSEUDO[name] === undefined || attributes.includes(name)
        ? { attribute_name: name }
        : { pseudoattribute_type: PSEUDO[name] };
    const presenceChecks = double.map((name) => ({
      selector: { attribute_name: name },
      predicate: attributes.includes(name) ? { exists: {} } : { not_exists: {} },
    }));
    return {
      attribute_constraints: [
        ...wanted.map(({ name, predicate }) => ({ selector: selectorOf(name), predicate })),
        ...presenceChecks,
      ],
    };
  });
}

/** Splits a list such as `rack=b2,zone=eu-1`. A comma that is not followed by a constraint belongs to the value. */
export function splitConstraints(text: string): readonly string[] {
  return text.replace(/,\s*$/, '').split(/,(?=\s*[\w.-]+\s*(?:!=|=|~))/);
}

export function parseConstraint(text: string): Wanted | Rejection {
  const [, name = '', operator, , value = ''] = /^\s*([\w.-]+)\s*(?:(!=|==?|~)\s*(["']?)(.*?)\3\s*)?$/.exec(text) ?? [];
  if (name === '')
    return reject('invalid', `invalid constraint "${text}": use a form such as rack=b2, rack!=b2, rack~b.* or rack`);
  return { name, predicate: predicateOf(operator, value) };
}

function predicateOf(operator: string | undefined, value: string): scheduler.AttributeConstraint_Predicate {
  if (operator === '=' || operator === '==') return { text_equals: { value } };
  if (operator === '!=') return { text_not_equals: { value } };
  return operator === '~' ? { text_matches: { regex: value } } : { exists: {} };
}
