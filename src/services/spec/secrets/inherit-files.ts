/**
 * Preserves `files` and a job's `pull_secret` when a request does not name them. Marathon's and Metronome's clients never see these keys, so a
 * read-modify-write would otherwise remove them. Pure.
 */
import type { RunSpec } from '../job-spec.js';
import { hasFiles, listFiles } from './file-map.js';
import type { SpecWithSecrets } from './secret-references.js';

/** The request as it was sent, in which null still differs from an absent key. */
interface SentFields {
  readonly files?: unknown;
  readonly pull_secret?: unknown;
  readonly containers?: readonly SentFields[];
}

/** Adds the files of `existing` to `spec`, unless `sent` names `files` at any level. A pod's containers are matched by name. */
export function withInheritedFiles<Spec extends SpecWithSecrets>(
  spec: Spec,
  sent: unknown,
  existing: Spec | undefined,
): Spec {
  if (existing === undefined || !hasFiles(existing)) return spec;
  const { pod } = spec;
  const fields = sent as SentFields;
  if ([fields, ...((pod && fields.containers) ?? [])].some(({ files }) => files !== undefined)) return spec;
  const containers = (pod?.containers ?? []).map((own) => ({
    ...own,
    files: existing.pod?.containers.find(({ name }) => name === own.name)?.files,
  }));
  const inherited: Spec = { ...spec, files: existing.files, ...(pod && { pod: { ...pod, containers } }) };
  return withDeclarations(
    inherited,
    existing,
    listFiles(inherited).flatMap(({ secret }) => secret ?? []),
  );
}

/** Adds the pull secret of `existing` to a job that still has an image, unless `sent` names `pull_secret`. */
export function withInheritedPullSecret(run: RunSpec, sent: unknown, existing: RunSpec | undefined): RunSpec {
  if (existing?.pullSecret === undefined || run.container?.docker === undefined) return run;
  if ((sent as SentFields).pull_secret !== undefined) return run;
  return withDeclarations({ ...run, pullSecret: existing.pullSecret }, existing, [existing.pullSecret]);
}

/** Keeps the declarations of inherited keys. Without its declaration, a key would name a different secret. */
function withDeclarations<Spec extends SpecWithSecrets>(spec: Spec, existing: Spec, keys: readonly string[]): Spec {
  const needed = Object.entries(existing.secrets).filter(([key]) => keys.includes(key));
  return { ...spec, secrets: { ...Object.fromEntries(needed), ...spec.secrets } };
}
