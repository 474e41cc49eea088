/** Preserves the fields that Marathon's and Metronome's clients never see, which a read-modify-write would otherwise remove. Pure. */
import type { AppSpec } from '../app-spec.js';
import { type Field, fieldsWith } from '../fields.js';
import type { RunSpec } from '../job-spec.js';
import type { PodSpec } from '../pod-spec.js';
import type { Optional } from '../schemas/drafts.js';

type Request = Optional<Pick<RunSpec, 'files' | 'pullSecret' | 'secrets'> & Pick<PodSpec, 'containers'>>;

/**
 * Adds the hidden fields of `existing` that a parsed request omits. `sent` is the request before parsing, in which null
 * resets a field. If a pod names `files` at any level, it inherits none. Its containers are matched by name.
 */
export function withInheritedFields<Parsed extends Request>(
  table: Readonly<Record<string, Field>>,
  parsed: Parsed,
  sent: object,
  existing: ((AppSpec | RunSpec) & Pick<AppSpec, 'pod'>) | undefined,
): Parsed {
  if (existing === undefined) return parsed;
  const levels: readonly Request[] = [sent, ...((parsed.containers && (sent as Request).containers) ?? [])];
  const keepsFiles = levels.every(({ files }) => files === undefined);
  const kept = fieldsWith(table, 'hidden').filter(({ key, name }) =>
    name === 'files' ? keepsFiles : Reflect.get(parsed, name) === undefined && Reflect.get(sent, key) !== null,
  );
  const inherited: Request = Object.fromEntries(kept.map(({ name }) => [name, Reflect.get(existing, name)]));
  const containers = (keepsFiles ? parsed.containers : undefined)?.map((own) => ({
    ...own,
    files: existing.pod?.containers.find(({ name }) => name === own.name)?.files,
  }));
  // Without its declaration, an inherited key would name a different secret.
  const files = [inherited, ...(containers ?? [])].flatMap((owner) => Object.values(owner.files ?? {}));
  const keys = [inherited.pullSecret, ...files.map(({ secret }) => secret)];
  const declared = Object.fromEntries(Object.entries(existing.secrets).filter(([key]) => keys.includes(key)));
  return { ...parsed, ...inherited, ...(containers && { containers }), secrets: { ...declared, ...parsed.secrets } };
}
