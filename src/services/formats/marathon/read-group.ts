/**
 * Parses a Marathon group tree into the changes that it implies. A list that is present is authoritative, so members
 * missing from it are deleted. An absent list changes nothing. Pure.
 */

import { z } from 'zod';
import type { CallerDefaults } from '../../spec/account-defaults.js';
import { absoluteId, isWithinGroup, parentGroupId, segmentsOf, validateGroupId } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { validateApp } from '../../spec/rules/app-rules.js';
import { groupDependencyWarnings } from '../../spec/rules/definition-warnings.js';
import type { InstanceCountOptions } from '../../spec/rules/instance-count.js';
import {
  flag,
  lenientSchemaFactory,
  nonEmptyText,
  nonNegativeNumber,
  parseWithSchema,
  text,
} from '../../spec/schemas/schema.js';
import { type FieldError, type FieldPath, isSpecErrors, SpecErrors } from '../../spec/spec-errors.js';
import {
  isEmpty,
  type OnWarnings,
  prefixWarningPaths,
  type SpecWarning,
  unknownKeyWarnings,
} from '../../spec/warnings.js';
import { readApp } from './read-app.js';

/** The stored settings of a group. A group without them is only an id prefix. */
export interface GroupSettings {
  readonly id: string;
  readonly dependencies: readonly string[];
  readonly enforceRole: boolean;
}

export interface ReadGroupContext extends Pick<InstanceCountOptions, 'reportedInstancesOf'> {
  readonly apps: ReadonlyMap<string, AppSpec>;
  readonly groups: ReadonlyMap<string, GroupSettings>;
  readonly defaults?: CallerDefaults | undefined;
  /** Current version of the requested group. A body with this version is treated as a resubmitted response. */
  readonly version?: string | undefined;
  readonly onWarnings?: OnWarnings | undefined;
}

export type GroupUpdate =
  /** The new apps and group settings by id; null means delete. */
  | {
      readonly kind: 'tree';
      readonly apps: ReadonlyMap<string, AppSpec | null>;
      readonly groups: ReadonlyMap<string, GroupSettings | null>;
      /** Position of each app's definition in the request. */
      readonly paths?: ReadonlyMap<string, FieldPath>;
    }
  /** A rollback to the given version. */
  | { readonly kind: 'version'; readonly version: string };

export const groupRequestSchema = lenientSchemaFactory.fields({
  id: nonEmptyText.optional(),
  apps: z.array(z.unknown()).optional(),
  groups: z.array(z.unknown()).optional(),
  pods: z.unknown().optional(),
  dependencies: z.array(text).optional(),
  scaleBy: nonNegativeNumber.optional(),
  version: text.optional(),
  enforceRole: flag.optional(),
});

type GroupJson = z.output<typeof groupRequestSchema>;

const MAX_DEPTH = 50;

/** Parses a group update. `base` resolves a relative id, and is the target group if the JSON has no id. */
export function readGroup(json: unknown, base: string, context: ReadGroupContext): GroupUpdate | SpecErrors {
  const read = parseWithSchema<GroupJson>(groupRequestSchema, json);
  if (Array.isArray(read)) return new SpecErrors('type', read);
  const { id: _id, pods: _pods, scaleBy, version: named, ...others } = read as GroupJson;
  const isSentBack = named !== undefined && named === context.version && Object.keys(others).length > 0;
  const version = isSentBack ? undefined : named;
  const alone = scaleBy === undefined ? 'version' : 'scaleBy';
  if (scaleBy !== undefined || version !== undefined) {
    const isAlone = Object.keys(others).length === 0 && (scaleBy === undefined || version === undefined);
    if (!isAlone)
      return new SpecErrors('rule', [{ at: [alone], why: 'cannot be combined with other changes to the group' }]);
  }
  if (version !== undefined) return { kind: 'version', version };
  const reader = new TreeReader(context, isSentBack);
  if (scaleBy === undefined) reader.read(json, base, [], 0);
  else reader.scale(absoluteId((read as GroupJson).id ?? '', base), scaleBy);
  return reader.result();
}

function groupWarnings(json: unknown, group: GroupJson, id: string): SpecWarning[] {
  const pods = isEmpty(group.pods) ? [] : [{ at: ['pods'], why: 'ignored in a group: send each pod to /v2/pods' }];
  return [...unknownKeyWarnings(json, group), ...groupDependencyWarnings(id, group.dependencies), ...pods];
}

class TreeReader {
  readonly #context: ReadGroupContext;
  readonly #isSentBack: boolean;
  readonly #apps = new Map<string, AppSpec | null>();
  readonly #groups = new Map<string, GroupSettings | null>();
  readonly #paths = new Map<string, FieldPath>();
  /** The member ids that the request lists, by parent group. */
  readonly #appsOf = new Map<string, ReadonlySet<string>>();
  readonly #groupsOf = new Map<string, ReadonlySet<string>>();
  readonly #typeErrors: FieldError[] = [];
  readonly #ruleErrors: FieldError[] = [];

  constructor(context: ReadGroupContext, isSentBack: boolean) {
    this.#isSentBack = isSentBack;
    this.#context = context;
  }

  result(): GroupUpdate | SpecErrors {
    if (this.#typeErrors.length > 0) return new SpecErrors('type', this.#typeErrors);
    this.#dropUnnamed();
    const withApps = this.#groupsWithApps();
    for (const [id, spec] of this.#apps)
      if (spec !== null && withApps.has(id))
        this.#ruleErrors.push({ at: ['apps'], why: `${id} is a group and cannot also be an app` });
    if (this.#ruleErrors.length > 0) return new SpecErrors('rule', this.#ruleErrors);
    return { kind: 'tree', apps: this.#apps, groups: this.#groups, paths: this.#paths };
  }

  scale(id: string, factor: number): void {
    for (const app of this.#context.apps.values()) {
      if (app.id === id || !isWithinGroup(app.id, id) || app.pod !== undefined) continue;
      if (app.allAgents === true || (app.autoscale !== undefined && factor > 0)) {
        const cause = app.allAgents ? 'runs one instance on each agent' : 'autoscales';
        this.#warn([], [{ at: ['scaleBy'], why: `ignored for ${app.id}, which ${cause}` }]);
        continue;
      }
      const scaled = { ...app, instances: Math.ceil(app.instances * factor) };
      this.#apps.set(app.id, scaled);
      for (const { at, why } of validateApp(scaled, [app.role]))
        if (at[0] === 'instances')
          this.#ruleErrors.push({ at: ['scaleBy'], why: `${app.id} would have ${scaled.instances} instances: ${why}` });
    }
  }

  read(json: unknown, base: string, at: FieldPath, depth: number): string {
    const read = parseWithSchema<GroupJson>(groupRequestSchema, json);
    if (Array.isArray(read)) {
      this.#typeErrors.push(...read.map((error: FieldError) => ({ ...error, at: [...at, ...error.at] })));
      return base;
    }
    const { apps, dependencies, enforceRole, groups, id: written, scaleBy, version } = read as GroupJson;
    const id = absoluteId(written ?? '', base);
    const fail = (why: string, ...below: FieldPath): void => void this.#ruleErrors.push({ at: [...at, ...below], why });
    const why = depth > MAX_DEPTH ? 'groups are nested too deeply' : validateGroupId(id);
    if (why !== undefined) fail(why, 'id');
    if (depth > 0 && written === undefined) fail('is required', 'id');
    if (depth > 0 && parentGroupId(id) !== base) fail(`the group must be a direct child of ${base}`, 'id');
    if (depth > 0 && (scaleBy ?? (this.#isSentBack ? undefined : version)) !== undefined)
      fail('"scaleBy" and "version" are not allowed in nested groups', 'id');
    if (depth > MAX_DEPTH) return id;
    this.#warn(at, groupWarnings(json, read as GroupJson, id));
    const enforces = this.#readSettings(id, { dependencies, enforceRole }, fail);
    if (apps !== undefined) this.#readApps(id, apps, at, enforces);
    if (groups !== undefined) {
      const named = groups.map((child, i) => this.read(child, id, [...at, 'groups', i], depth + 1));
      if (new Set(named).size < named.length) fail('group ids must be unique', 'groups');
      this.#groupsOf.set(id, new Set(named));
    }
    return id;
  }

  #warn(at: FieldPath, warnings: readonly SpecWarning[]): void {
    this.#context.onWarnings?.(prefixWarningPaths(at, warnings));
  }

  /** Records a group's settings. Returns whether its apps must use the role of their top-level group. */
  #readSettings(
    id: string,
    { dependencies, enforceRole }: Pick<GroupJson, 'dependencies' | 'enforceRole'>,
    fail: (why: string, ...below: FieldPath) => void,
  ): boolean {
    const [top] = segmentsOf(id);
    const isTop = top !== undefined && id === `/${top}`;
    if (enforceRole === true && !isTop) fail('enforceRole can only be set on top-level groups', 'enforceRole');
    const before = this.#context.groups.get(id);
    const settings: GroupSettings = {
      id,
      dependencies: dependencies?.map((dependency) => absoluteId(dependency, id)) ?? before?.dependencies ?? [],
      enforceRole: enforceRole ?? before?.enforceRole ?? false,
    };
    if (settings.dependencies.length > 0 || settings.enforceRole) this.#groups.set(id, settings);
    // Keep a record that has no settings: it preserves an empty group and holds the group's roles.
    else if (before !== undefined && (before.dependencies.length > 0 || before.enforceRole)) this.#groups.set(id, null);
    const ofTop = this.#groups.get(`/${top}`) ?? this.#context.groups.get(`/${top}`);
    return isTop ? settings.enforceRole : (ofTop?.enforceRole ?? false);
  }

  #readApps(id: string, apps: readonly unknown[], at: FieldPath, enforceRole: boolean): void {
    const named = new Set<string>();
    for (const [i, json] of apps.entries()) {
      const path = [...at, 'apps', i];
      const existing = this.#existing(json, id);
      const app = readApp(json, {
        existing,
        isPartial: false,
        base: id,
        enforceRole,
        defaults: this.#context.defaults,
        reportedInstancesOf: this.#context.reportedInstancesOf,
        onWarnings: (warnings) => this.#warn(path, warnings),
      });
      if (isSpecErrors(app)) {
        const errors = app.errors.map((error) => ({ ...error, at: [...path, ...error.at] }));
        (app.kind === 'type' ? this.#typeErrors : this.#ruleErrors).push(...errors);
        continue;
      }
      if (parentGroupId(app.id) !== id)
        this.#ruleErrors.push({ at: [...path, 'id'], why: `the app must be a direct child of ${id}` });
      if (named.has(app.id) && JSON.stringify(this.#apps.get(app.id)) !== JSON.stringify(app))
        this.#ruleErrors.push({ at: [...path, 'id'], why: `${app.id} is defined twice` });
      named.add(app.id);
      this.#apps.set(app.id, app);
      this.#paths.set(app.id, path);
    }
    this.#appsOf.set(id, named);
  }

  #existing(json: unknown, base: string): AppSpec | undefined {
    const id = (json as { readonly id?: unknown } | null)?.id;
    return typeof id === 'string' ? this.#context.apps.get(absoluteId(id, base)) : undefined;
  }

  #dropUnnamed(): void {
    // Pods are not listed in a group update, so a pod is deleted only with its group.
    for (const [id, { pod }] of this.#context.apps)
      if (pod === undefined ? this.#isDropped(id, this.#appsOf) : this.#isDropped(parentGroupId(id), this.#groupsOf))
        this.#apps.set(id, null);
    for (const id of this.#context.groups.keys()) if (this.#isDropped(id, this.#groupsOf)) this.#groups.set(id, null);
  }

  /** Whether `id` or one of its ancestor groups is missing from a list in the request. */
  #isDropped(id: string, named: ReadonlyMap<string, ReadonlySet<string>>): boolean {
    if (id === '/') return false;
    const parent = parentGroupId(id);
    return named.get(parent)?.has(id) === false || this.#isDropped(parent, this.#groupsOf);
  }

  /** Returns the groups that will contain at least one app after the update. */
  #groupsWithApps(): ReadonlySet<string> {
    const found = new Set<string>();
    const add = (app: string): void => {
      for (let id = parentGroupId(app); id !== '/' && !found.has(id); id = parentGroupId(id)) found.add(id);
    };
    for (const [id, spec] of this.#apps) if (spec !== null) add(id);
    for (const id of this.#context.apps.keys()) if (!this.#apps.has(id)) add(id);
    return found;
  }
}
