/**
 * Parses one document of a definition file: a project, app, pod, group or job, or a list of them. Errors carry field paths,
 * which the caller maps to lines and columns. Pure.
 */

import type { z } from 'zod';
import { isJsonObject } from '../../base/json-object.js';
import { absoluteId } from '../spec/app-id.js';
import { groupDependencyWarnings } from '../spec/rules/definition-warnings.js';
import { MISSING_KEY_MESSAGE, parseWithCoercion } from '../spec/schemas/schema.js';
import { withDeclaredSecrets } from '../spec/secrets/declare-secrets.js';
import { type FieldError, type FieldPath, isSpecErrors } from '../spec/spec-errors.js';
import { prefixWarningPaths, type SpecWarning, unknownKeyWarnings } from '../spec/warnings.js';
import {
  type AppInFile,
  appWithNamedPortsSchema,
  appWithPortListSchema,
  groupFileSchema,
  podFileSchema,
} from './marathon/file-schemas.js';
import { readAppOrPod } from './marathon/read-pod.js';
import {
  type ExpandedDefinition,
  expandApp,
  expandPlacement,
  expandPod,
  SHORT_PORTS_MARK,
} from './marathon/short-forms.js';
import { withoutStatusKeys } from './marathon/status-keys.js';
import { convertChronosJob, isChronosJob } from './metronome/chronos-job.js';
import { jobFileSchema } from './metronome/job-schema.js';
import { readParsedJob } from './metronome/read-job.js';
import { misplacedKeyError, withKeysInPlace } from './misplaced-keys.js';
import { findBuilds, validateBuild, withBuiltImage } from './native/builds.js';
import { isNativeDocument, isProjectDocument, parseDocument } from './native/parse-document.js';
import { readNativeDocument, targetOfDocument } from './native/read-document.js';
import { checkProject } from './native/read-project.js';

type Fields = Readonly<Record<string, unknown>>;

const FOREIGN_FORMATS: readonly { readonly matches: (fields: Fields) => boolean; readonly advice: string }[] = [
  {
    matches: ({ apiVersion, kind }) => typeof apiVersion === 'string' && typeof kind === 'string',
    advice:
      'this is a Kubernetes manifest, which mesoctl does not read. Describe the workload with "kind: app", "name", "image", "instances", "env" and "ports"',
  },
  {
    matches: ({ kind, services }) => kind === undefined && typeof services === 'object' && services !== null,
    advice:
      'this is a Docker Compose file: deploy it with "mesoctl app deploy", or translate it with "mesoctl app convert"',
  },
];

type Json = Readonly<Record<string, unknown>>;

export type AppOrJobDefinition =
  /** `json` is a native document, or else the API request body with an absolute id. A pod is an app with `containers`. */
  | { readonly kind: 'app'; readonly id: string; readonly json: Json; readonly at: FieldPath }
  | { readonly kind: 'job'; readonly id: string; readonly json: Json; readonly at: FieldPath };

export interface ParsedDefinitionFile {
  readonly definitions: readonly AppOrJobDefinition[];
  /** The paths of the documents with `kind: project`. Their services are not in `definitions`. */
  readonly projects: readonly FieldPath[];
  readonly errors: readonly FieldError[];
  readonly warnings: readonly SpecWarning[];
}

/** Parses a document. `textAt` returns the source text of a scalar, as for `parseWithCoercion`. */
export function parseDefinitionDocument(
  value: unknown,
  textAt: (path: FieldPath) => string | undefined,
): ParsedDefinitionFile {
  const reader = new DocumentReader(textAt);
  reader.read(value, [], '/', []);
  return reader;
}

/** The schemas of the keys of an app, and of a job's `run`, in a document without `kind`. */
export const olderKeySchemas = { app: appWithNamedPortsSchema.out.shape, job: jobFileSchema.out.shape.run.out.shape };

const MAX_DEPTH = 50;

class DocumentReader implements ParsedDefinitionFile {
  readonly definitions: AppOrJobDefinition[] = [];
  readonly projects: FieldPath[] = [];
  readonly errors: FieldError[] = [];
  readonly warnings: SpecWarning[] = [];
  readonly #textAt: (path: FieldPath) => string | undefined;
  /** Maps the JSON-encoded new path of each moved key to its original path in the document. */
  readonly #movedFrom = new Map<string, FieldPath>();

  constructor(textAt: (path: FieldPath) => string | undefined) {
    this.#textAt = (path) => textAt(this.#writtenPath(path));
  }

  /** Parses a definition or a list. `dependencies` are inherited from the enclosing groups. */
  read(value: unknown, at: FieldPath, base: string, dependencies: readonly string[]): void {
    if (at.length > MAX_DEPTH) this.errors.push({ at, why: 'groups are nested too deeply' });
    else if (Array.isArray(value))
      for (const [i, item] of value.entries()) this.read(item, [...at, i], base, dependencies);
    else if (!isJsonObject(value))
      this.errors.push({ at, why: 'expected an object that defines an app, a group or a job' });
    else this.#readObject(value, at, base, dependencies);
  }

  #readObject(value: Json, at: FieldPath, base: string, dependencies: readonly string[]): void {
    const foreign = foreignFormatError(value);
    if (foreign !== undefined) this.errors.push({ at, why: foreign });
    else if (isNativeDocument(value)) this.#readNative(value, at);
    else if (isChronosJob(value)) this.#readChronosJob(value, at);
    else if ('name' in value && !('id' in value))
      this.errors.push({
        at,
        why: 'the key "kind" is missing: add "kind: project", "kind: app", "kind: pod" or "kind: job"',
      });
    // A response of /v2/groups lists the status of each pod, which contains its definition.
    else if ('spec' in value && 'status' in value) this.read(value.spec, [...at, 'spec'], base, dependencies);
    else if ('containers' in value) this.#readPod(value, at, base, dependencies);
    else if ('apps' in value || 'pods' in value || 'groups' in value) this.#readGroup(value, at, base, dependencies);
    else if ('run' in value || 'schedule' in value || 'schedules' in value) this.#readJob(value, at);
    else this.#readApp(withoutStatusKeys(value), at, base, dependencies);
  }

  #parse<Read>(schema: z.ZodType<Read>, value: unknown, at: FieldPath): Read | undefined {
    const read = parseWithCoercion(schema, value, (path) => this.#textAt([...at, ...path]));
    if (Array.isArray(read)) {
      this.#fail(read, at);
      return undefined;
    }
    for (const warning of unknownKeyWarnings(value, read)) {
      const why = misplacedKeyError(value, warning.at);
      if (why === undefined) this.#warn([warning], at);
      else this.#fail([{ at: warning.at, why }], at);
    }
    return read as Read;
  }

  #withKeysInPlace(kind: 'app' | 'pod' | 'job', value: Json, at: FieldPath): Json {
    return withKeysInPlace(kind, value, (to, from) =>
      this.#movedFrom.set(JSON.stringify([...at, ...to]), [...at, ...from]),
    );
  }

  #writtenPath(path: FieldPath): FieldPath {
    for (let length = path.length; this.#movedFrom.size > 0 && length > 0; length--) {
      const from = this.#movedFrom.get(JSON.stringify(path.slice(0, length)));
      if (from !== undefined) return [...from, ...path.slice(length)];
    }
    return path;
  }

  #warn(warnings: readonly SpecWarning[], at: FieldPath): void {
    for (const { at: below, why } of warnings) this.warnings.push({ at: this.#writtenPath([...at, ...below]), why });
  }

  #fail(errors: readonly FieldError[], at: FieldPath, origins?: ReadonlyMap<string, string>): void {
    for (const { at: below, why } of errors) {
      const short = origins?.get(String(below[0]));
      // The position of an absent key is that of its parent, so the message has to name the key.
      const message = why === MISSING_KEY_MESSAGE ? `the key "${below.join('.')}" is missing` : why;
      this.errors.push({ at: this.#writtenPath([...at, ...(short === undefined ? below : [short])]), why: message });
    }
  }

  #readNative(value: Json, at: FieldPath): void {
    // Reject a native document inside a group, because it would not inherit the group's id and dependencies.
    if (at.some((step) => typeof step === 'string')) {
      this.#fail(
        [{ at: ['kind'], why: 'a group cannot contain a document with "kind": move it to the top level' }],
        at,
      );
      return;
    }
    const textAt = (path: FieldPath) => this.#textAt([...at, ...path]);
    const onWarnings = (warnings: readonly SpecWarning[]) => this.#warn(warnings, at);
    const builds = findBuilds(value);
    for (const build of builds) this.errors.push(...prefixWarningPaths(at, validateBuild(value, build, textAt)));
    // Validate the other keys with a placeholder image in place of each `build`.
    const built = builds.reduce((own, build) => withBuiltImage(own, build, 'unbuilt'), value);
    if (isProjectDocument(value)) {
      this.errors.push(...prefixWarningPaths(at, checkProject(built, textAt, onWarnings)));
      this.projects.push(at);
      return;
    }
    const spec = readNativeDocument(built, { textAt, onWarnings });
    for (const error of isSpecErrors(spec) ? spec.errors : [])
      this.errors.push({ at: [...at, ...error.at], why: error.why });
    const { document } = parseDocument(value, textAt);
    if (document !== undefined) this.definitions.push({ ...targetOfDocument(document), json: document, at });
  }

  #readGroup(value: unknown, at: FieldPath, base: string, before: readonly string[]): void {
    const group = this.#parse(groupFileSchema, value, at);
    if (group === undefined) return;
    const id = absoluteId(group.id, base);
    const own = (group.dependencies ?? []).map((dependency) => absoluteId(dependency, id));
    this.#warn([...groupDependencyWarnings(id, group.dependencies)], at);
    if (group.enforceRole === true)
      this.#warn([{ at: ['enforceRole'], why: 'ignored by app deploy: use app import, or PUT /v2/groups' }], at);
    const dependencies = [...before, ...own];
    this.read(group.apps ?? [], [...at, 'apps'], id, dependencies);
    this.read(group.pods ?? [], [...at, 'pods'], id, dependencies);
    this.read(group.groups ?? [], [...at, 'groups'], id, dependencies);
  }

  #readApp(value: Json, at: FieldPath, base: string, before: readonly string[]): void {
    const schema = Array.isArray(value.ports) ? appWithPortListSchema : appWithNamedPortsSchema;
    const written = this.#parse<AppInFile>(schema as z.ZodType<AppInFile>, this.#withKeysInPlace('app', value, at), at);
    if (written === undefined) return;
    const { id, dependencies } = idsOf(written, base, before);
    const mark = value[SHORT_PORTS_MARK] === true && { [SHORT_PORTS_MARK]: true };
    this.#add(expandApp(written), { id, ...mark, ...(dependencies.length === 0 ? {} : { dependencies }) }, at);
  }

  /** Parses a pod. `dependencies` is always set, because omitting it would keep the existing ones. */
  #readPod(value: Json, at: FieldPath, base: string, before: readonly string[]): void {
    const written = this.#parse(podFileSchema, this.#withKeysInPlace('pod', value, at), at);
    if (written !== undefined) this.#add(expandPod(written), idsOf(written, base, before), at);
  }

  #add({ errors, json, origins }: ExpandedDefinition, ids: Json & { readonly id: string }, at: FieldPath): void {
    const app = { ...json, ...ids };
    const spec = readAppOrPod(app, { isPartial: false, onWarnings: (warnings) => this.#warn(warnings, at) });
    this.#fail(errors, at);
    if (isSpecErrors(spec) && errors.length === 0) this.#fail(spec.errors, at, origins);
    this.definitions.push({ kind: 'app', id: ids.id, json: app, at });
  }

  #readChronosJob(value: object, at: FieldPath): void {
    const converted = convertChronosJob(value);
    if (isSpecErrors(converted)) this.#fail(converted.errors, at);
    else {
      this.#warn(converted.warnings, at);
      this.#readJob(converted.json, at);
    }
  }

  #readJob(value: Json, at: FieldPath): void {
    const written = this.#parse(jobFileSchema, this.#withKeysInPlace('job', value, at), at);
    if (written === undefined) return;
    const { constraints, spread, unique, where, ...run } = written.run;
    const { constraints: added, short } = expandPlacement({ constraints, spread, unique, where });
    const named = added.map(([attribute = '', operator = '', value]) => ({ attribute, operator, value }));
    const placement = { constraints: [...(run.placement?.constraints ?? []), ...named] };
    if (run.placement === undefined)
      this.#movedFrom.set(JSON.stringify([...at, 'run', 'placement']), this.#writtenPath([...at, 'run', short]));
    const job = { ...written, run: withDeclaredSecrets(named.length === 0 ? run : { ...run, placement }) };
    const spec = readParsedJob(job);
    if (isSpecErrors(spec)) this.#fail(spec.errors, at);
    this.definitions.push({ kind: 'job', id: job.id, json: job, at });
  }
}

/** Returns the absolute id and dependencies. `before` holds the dependencies of the enclosing groups. */
function idsOf(written: Pick<AppInFile, 'id' | 'dependencies'>, base: string, before: readonly string[]) {
  const id = absoluteId(written.id, base);
  const own = (written.dependencies ?? []).map((dependency) => absoluteId(dependency, base));
  return { id, dependencies: [...new Set([...own, ...before])].filter((dependency) => dependency !== id) };
}

/**
 * Returns an error that names the format of another tool's file instead of listing its unknown keys, or undefined.
 * Every definition of ours has an `id`, and none of these formats does.
 */
function foreignFormatError(value: object): string | undefined {
  return 'id' in value ? undefined : FOREIGN_FORMATS.find(({ matches }) => matches(value as Fields))?.advice;
}
