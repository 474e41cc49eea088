/** Validates secret declarations and references, with Marathon's and Metronome's messages. Whether a secret exists is checked at launch. Pure. */
import { isRejection } from '../../../base/rejection.js';
import { parseSecretReference, SECRET_LIMITS } from '../../../security/secrets/secret-rules.js';
import type { AppSpec } from '../app-spec.js';
import { NO_IMAGE_MESSAGE } from '../images/image-options.js';
import type { RunSpec } from '../job-spec.js';
import { containerAsApp } from '../pod-as-app.js';
import { type SecretField, type SpecWithSecrets, secretReferencesOf } from '../secrets/secret-references.js';
import type { FieldError, FieldPath } from '../spec-errors.js';
import { validateFiles } from './file-rules.js';

const UNDECLARED = {
  variable: 'references an undefined secret',
  volume: 'volume.secret must refer to an existing secret',
  pullConfig: 'pullConfig.secret must refer to an existing secret',
} as const;

/** Validates the secrets and files of an app or pod. */
export function* validateAppSecretsAndFiles(spec: AppSpec): Iterable<FieldError> {
  const uses = secretReferencesOf(spec);
  for (const { at, key, kind } of uses) {
    if (kind === 'extension' || Object.hasOwn(spec.secrets, key)) continue;
    const namesField = kind === 'variable' || (kind === 'volume' && spec.pod !== undefined);
    yield { at: namesField ? [...at, 'secret'] : at, why: UNDECLARED[kind] };
  }
  if (Object.hasOwn(spec.secrets, '')) yield { at: ['secrets'], why: 'a key must not be empty' };
  yield* validateSources(spec, uses);
  if (spec.pod === undefined) yield* validateReferenceCount(uses, []);
  else if (uses.length > 0)
    for (const [i, own] of spec.pod.containers.entries()) {
      const task = { ...containerAsApp(spec, own), env: { ...spec.env, ...own.environment } };
      yield* validateReferenceCount(secretReferencesOf(task), ['containers', i]);
    }
  yield* validateFiles(spec);
}

/** Validates the secrets and files of a job. Paths are relative to `run`. Unlike Marathon, Metronome rejects unused declarations. */
export function* validateJobSecretsAndFiles(run: RunSpec): Iterable<FieldError> {
  const uses = secretReferencesOf(run);
  const undeclared = new Set(
    uses.filter(({ key, kind }) => kind !== 'extension' && !Object.hasOwn(run.secrets, key)).map(({ key }) => key),
  );
  if (undeclared.size > 0)
    yield {
      at: [],
      why: `The following secrets are referenced, but undefined: ${[...undeclared].join(', ')}. Please add them to the secrets field.`,
    };
  const used = new Set(uses.map(({ key }) => key));
  const unused = Object.keys(run.secrets).filter((key) => !used.has(key));
  if (unused.length > 0)
    yield {
      at: [],
      why: `The following secrets are defined, but not referenced: ${unused.join(', ')}. Please remove them from the secrets field.`,
    };
  if (run.pullSecret !== undefined && run.container?.docker === undefined)
    yield { at: ['pull_secret'], why: NO_IMAGE_MESSAGE };
  yield* validateSources(run, uses);
  yield* validateReferenceCount(uses, []);
  yield* validateFiles(run);
}

/** Rejects names that no secret can have, because the tasks would wait forever. */
function* validateSources({ secrets }: SpecWithSecrets, uses: readonly SecretField[]): Iterable<FieldError> {
  const references = new Set<string>();
  for (const { at, key, kind, source } of new Map(uses.map((use) => [use.key, use])).values()) {
    if (kind !== 'extension' && !Object.hasOwn(secrets, key)) continue;
    const parsed = parseSecretReference(source);
    // A short form has no declaration in its file, so the error points at the field that uses it.
    if (isRejection(parsed)) yield { at: key === source ? at : ['secrets', key, 'source'], why: parsed.message };
    references.add(source);
  }
  const limit = SECRET_LIMITS.referencesPerTask;
  if (references.size > limit)
    yield { at: [], why: `the definition uses ${references.size} secrets, and the limit is ${limit}` };
}

/** Applies the master's limit for one task, which would otherwise fail every launch. */
function* validateReferenceCount({ length }: readonly SecretField[], at: FieldPath): Iterable<FieldError> {
  const limit = SECRET_LIMITS.referencesPerTask;
  if (length > limit)
    yield { at, why: `a task has ${length} secret references, including repeated ones, and the limit is ${limit}` };
}
