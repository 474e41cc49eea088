/** Reads a native document into the definition to store. `completion/` supplies the defaults and rules. Pure. */

import { isJsonObject } from '../../../base/json-object.js';
import { DEFAULT_ROLE, validateRole } from '../../../wire/validation/roles.js';
import type { CallerDefaults } from '../../spec/account-defaults.js';
import { absoluteId, jobIdOfName, segmentsOf } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { completeApp, completePod, validateSameKind } from '../../spec/completion/complete-app.js';
import { completeJob, scheduleOf } from '../../spec/completion/complete-job.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { JobSpec } from '../../spec/job-spec.js';
import { keepServicePorts } from '../../spec/network/service-ports.js';
import { validateEnvironment, validateFetch } from '../../spec/rules/app-rules.js';
import { appWarnings, podWarnings, runWarnings, scheduleWarnings } from '../../spec/rules/definition-warnings.js';
import { readSchedules } from '../../spec/schedule/read-schedules.js';
import { type FieldError, isSpecErrors, SpecErrors } from '../../spec/spec-errors.js';
import type { OnWarnings } from '../../spec/warnings.js';
import { findBuilds } from './builds.js';
import type { AppDocument, JobDocument, NativeDocument, PodDocument } from './document-schema.js';
import { DraftBuilder, type Json } from './draft-builder.js';
import { expandApp, expandJob, expandPod } from './expand-document.js';
import { parseDocument, type TextAt } from './parse-document.js';
import { toNativeDocument } from './print-document.js';

type Spec = AppSpec | JobSpec;

const UNBUILT_MESSAGE =
  'only the command line builds images: deploy the file with "mesoctl app deploy", or run "mesoctl image push" and set "image"';

export interface ReadDocumentOptions {
  /** The stored app, pod or job that `targetOfDocument` names, if it exists. */
  readonly existing?: Spec | undefined;
  readonly defaults?: CallerDefaults | undefined;
  /** True if the app's top-level group enforces its name as the role. */
  readonly enforceRole?: boolean | undefined;
  readonly isService?: boolean | undefined;
  /** The current time. Without it, a schedule that is never due again is accepted. */
  readonly nowMs?: number | undefined;
  readonly onWarnings?: OnWarnings | undefined;
  readonly textAt?: TextAt | undefined;
}

/** Returns the kind and stored id of the object that a document defines. The kind of a pod is `app`. */
export function targetOfDocument({ kind, name }: Pick<NativeDocument, 'kind' | 'name'>) {
  return kind === 'job' ? { kind, id: jobIdOfName(name) } : { kind: 'app' as const, id: absoluteId(name) };
}

/**
 * Converts a native document to the definition to store, or returns all errors with their document paths. Settings that
 * are unchanged from `options.existing` keep their stored representation. A new port has service port 0 until the
 * scheduler assigns one.
 */
export function readNativeDocument(value: unknown, options: ReadDocumentOptions = {}): Spec | SpecErrors {
  const { document, errors } = parseDocument(value, options.textAt);
  if (document === undefined) return new SpecErrors('type', errors);
  const unbuilt = findBuilds(document).map(({ at }) => ({ at: [...at, 'build'], why: UNBUILT_MESSAGE }));
  if (unbuilt.length > 0) return new SpecErrors('rule', [...errors, ...unbuilt]);
  const { existing } = options;
  const printed = existing && parseDocument(toNativeDocument(existing)).document;
  // If the document is unchanged, return the stored definition, so that the caller's defaults do not add a role or
  // user.
  if (existing && errors.length === 0 && JSON.stringify(document) === JSON.stringify(printed)) return existing;
  const spec = readParsed(document, options);
  if (errors.length > 0) return new SpecErrors('type', [...errors, ...(isSpecErrors(spec) ? spec.errors : [])]);
  if (isSpecErrors(spec) || printed === undefined) return spec;
  const base = readParsed(printed, { existing, defaults: { chooseHostUser: options.defaults?.chooseHostUser } });
  const merged = isSpecErrors(base) ? spec : (mergeChanges(base, spec, existing) as Spec);
  // Discard the merge if it changed the meaning. That can happen when a new reference names a secret that is stored
  // under another key.
  return isDeepEqual(toNativeDocument(merged), toNativeDocument(spec)) ? merged : spec;
}

function readParsed(document: NativeDocument, options: ReadDocumentOptions): Spec | SpecErrors {
  const builder = new DraftBuilder(document, options.defaults?.ofTeam?.(expectedRoleOf(document, options)));
  const { draft, spec, warnings } =
    document.kind === 'job' ? readJob(document, builder, options) : readService(document, builder, options);
  const toNative = (errors: Iterable<FieldError>) => Array.from(errors, (error) => builder.toNative(error, draft));
  if (warnings) options.onWarnings?.(toNative(warnings));
  if (!isSpecErrors(spec) && builder.errors.length === 0) return spec;
  // Drop validation errors at paths where the expansion already failed: they repeat the error in Marathon's terms.
  const failed = new Set(builder.errors.map(({ at }) => JSON.stringify(at)));
  const others = toNative(isSpecErrors(spec) ? spec.errors : []).filter(({ at }) => !failed.has(JSON.stringify(at)));
  return new SpecErrors('rule', [...builder.errors, ...others]);
}

/**
 * Predicts the role that the definition will get. Expansion needs it early, because the role's team sets the default
 * network, which affects the meaning of `ports`.
 */
function expectedRoleOf(
  { name, role }: NativeDocument,
  { defaults, enforceRole, existing }: ReadDocumentOptions,
): string {
  const stored = existing && 'run' in existing ? existing.run : existing;
  const enforced = enforceRole === true ? segmentsOf(absoluteId(name))[0] : undefined;
  return role ?? enforced ?? defaults?.role ?? stored?.role ?? defaults?.fallbackRole ?? DEFAULT_ROLE;
}

function readService(document: AppDocument | PodDocument, builder: DraftBuilder, given: ReadDocumentOptions) {
  const existing = given.existing as AppSpec | undefined;
  const options = { ...given, existing };
  const draft =
    document.kind === 'pod' ? expandPod(document, existing, builder) : expandApp(document, existing, builder);
  const isPod = 'containers' in draft;
  const spec =
    validateSameKind(isPod, existing) ??
    (isPod ? completePod(document.name, draft, options) : completeApp(document.name, draft, options));
  if (isSpecErrors(spec)) return { draft, spec };
  const warnings = isPod ? podWarnings(draft, spec) : appWarnings(draft, spec);
  return { draft, spec: keepServicePorts(spec, existing), warnings };
}

function readJob(document: JobDocument, builder: DraftBuilder, options: ReadDocumentOptions) {
  const { defaults, nowMs = 0 } = options;
  const existing = options.existing as JobSpec | undefined;
  const draft = expandJob(document, builder);
  const spec = completeJob(draft, { defaults, existing: existing?.run, parentsKey: 'after' });
  const written = draft.schedules ?? [];
  const results = written.map((one, i) => readSchedules([scheduleOf(one, i)], nowMs, existing?.schedules));
  const errors: FieldError[] = results.flatMap((result, i) =>
    isSpecErrors(result) ? result.errors.map((error) => ({ ...error, at: error.at.with(1, i) })) : [],
  );
  errors.push(...(isSpecErrors(spec) ? spec.errors : validateLikeApp(spec.run)));
  if (isSpecErrors(spec) || errors.length > 0) return { draft, spec: new SpecErrors('rule', errors) };
  const job = { ...spec, schedules: results.flatMap((result) => (isSpecErrors(result) ? [] : result)) };
  return { draft, spec: job, warnings: [...runWarnings(draft.run, job), ...scheduleWarnings(written, job)] };
}

/**
 * Validates a job's role, environment and fetch URIs like an app's. Metronome lacks these rules, but a native key must
 * accept the same values in apps and jobs.
 */
function validateLikeApp(run: JobSpec['run']): readonly FieldError[] {
  const why = validateRole(run.role)?.message;
  return [...(why === undefined ? [] : [{ at: ['role'], why }]), ...validateEnvironment(run), ...validateFetch(run)];
}

/** Applies the differences between `base` and `next` to `stored`. The containers of a pod and the schedules of a job are matched by name. */
function mergeChanges(base: unknown, next: unknown, stored: unknown, key?: string): unknown {
  if (isDeepEqual(base, next)) return stored;
  if ((key === 'containers' || key === 'schedules') && [base, next, stored].every(Array.isArray)) {
    const nameOf = ({ id, name }: Json) => name ?? id;
    const [bases, storeds] = [base, stored].map((list) => new Map((list as Json[]).map((one) => [nameOf(one), one])));
    return (next as Json[]).map((one) => mergeChanges(bases?.get(nameOf(one)), one, storeds?.get(nameOf(one))));
  }
  if (!isJsonObject(base) || !isJsonObject(next) || !isJsonObject(stored)) return next;
  const [bases, nexts, storeds] = [base, next, stored].map((fields) => new Map(Object.entries(fields)));
  const entries = Object.keys({ ...stored, ...next }).map(
    (name) => [name, mergeChanges(bases?.get(name), nexts?.get(name), storeds?.get(name), name)] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
}
