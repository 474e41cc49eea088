/**
 * Evaluates --acls rules as Mesos does. The first rule that matches both principal and object decides, and otherwise
 * `permissive` applies. An anonymous principal or unspecified object matches only ANY and NONE. Pure.
 */

/** The principals or objects of a rule. `none` matches everything and denies it. */
export type AclEntity = 'any' | 'none' | AclValues;

export interface AclValues {
  readonly names: ReadonlySet<string>;
  /** Role patterns. `eng/%` matches all roles below `eng`, but not `eng` itself. */
  readonly patterns: readonly string[];
}

export interface AclRule {
  readonly principals: AclEntity;
  readonly objects: AclEntity;
}

/** Builds a matcher for `values`. Patterns are recognized only if `areRoles`. */
export function toAclValues(values: readonly string[], areRoles: boolean): AclValues {
  const isPattern = (value: string) => areRoles && value.endsWith('/%');
  return { names: new Set(values.filter((value) => !isPattern(value))), patterns: values.filter(isPattern) };
}

/** Whether `role` matches `written`, which is a role or a pattern such as `eng/%`. */
export function matchesRolePattern(written: string, role: string): boolean {
  return written === role || (written.endsWith('/%') && role.startsWith(written.slice(0, -1)));
}

/** Returns the names and patterns that the rules have as objects. */
export function listAclObjects(rules: readonly AclRule[]): readonly string[] {
  return rules.flatMap(({ objects }) => (typeof objects === 'string' ? [] : [...objects.names, ...objects.patterns]));
}

/** Applies the first matching rule, or returns `otherwise`. An undefined principal or object means unknown. */
export function evaluateAcl(
  rules: readonly AclRule[],
  request: { readonly principal: string | undefined; readonly object: string | undefined },
  otherwise: boolean,
): boolean {
  const rule = rules.find(
    ({ principals, objects }) => matches(principals, request.principal) && matches(objects, request.object),
  );
  return rule === undefined ? otherwise : rule.principals !== 'none' && rule.objects !== 'none';
}

/** Whether `evaluateAcl` is true for every object. */
export function evaluateAclForAllObjects(
  rules: readonly AclRule[],
  principal: string | undefined,
  otherwise: boolean,
): boolean {
  for (const { principals, objects } of rules) {
    if (!matches(principals, principal) || isEmpty(objects)) continue;
    if (principals === 'none' || objects === 'none') return false;
    if (objects === 'any') return true;
  }
  return otherwise;
}

function matches(column: AclEntity, value: string | undefined): boolean {
  if (typeof column === 'string') return true;
  return (
    value !== undefined && (column.names.has(value) || column.patterns.some((one) => matchesRolePattern(one, value)))
  );
}

function isEmpty(column: AclEntity): boolean {
  return typeof column !== 'string' && column.names.size === 0 && column.patterns.length === 0;
}
