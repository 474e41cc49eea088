/**
 * Applies the secret and file flags to the JSON of an app or of a job's `run`. The result equals that of the short forms in
 * a definition file, so moving from flags to a file restarts nothing. Pure.
 */
import {
  type AppSpec,
  type FileMap,
  type FileSpec,
  type SecretDeclarations,
  secretSourceOf,
} from '../../services/api/definitions.js';
import { invalidFlagError } from '../args/bad-flag.js';
import { directoryPrefix } from '../config-files/local-files.js';
import type { SecretInput } from './secret-input.js';

type Json = Readonly<Record<string, unknown>>;
type Volumes = readonly { readonly containerPath: string; readonly secret?: string }[];

/** The fields that can refer to secrets, in the layout of a job's `run`. */
interface SecretFields {
  readonly env?: AppSpec['env'] | undefined;
  readonly secrets?: SecretDeclarations | undefined;
  readonly files?: FileMap | undefined;
  readonly volumes?: Volumes | undefined;
  readonly pull_secret?: string | null | undefined;
}

interface AppFields extends Pick<SecretFields, 'env' | 'files' | 'secrets'> {
  readonly container?:
    | {
        readonly volumes?: Volumes;
        readonly docker?: { readonly pullConfig?: { readonly secret: string } | undefined } | undefined;
      }
    | undefined;
}

const NO_INPUT: SecretInput = { variables: new Map(), files: [], pullSecret: undefined };

/** Returns `change` with the flags applied. It is a whole app, or a partial update of `existing`. */
export function withAppSecrets(change: Json, input: SecretInput | undefined, existing: AppFields = {}): Json {
  if (input === undefined && Object.keys(existing.secrets ?? {}).length === 0) return change;
  const app: AppFields = { ...existing, ...change };
  const { container } = app;
  requireImageForPullSecret(input, container?.docker !== undefined);
  const {
    pull_secret: key,
    volumes,
    ...fields
  } = applyInput(fieldsOfApp(app), input ?? NO_INPUT, fieldsOfApp(existing));
  const docker = container?.docker && { ...container.docker, pullConfig: key === null ? undefined : { secret: key } };
  const secrets = { ...(key !== null && { [key]: { source: key } }), ...fields.secrets };
  return { ...change, ...fields, secrets, ...(container && { container: { ...container, docker, volumes } }) };
}

/** Returns a job's `run` with the flags applied. `existing` is the stored one. */
export function withJobSecrets(run: Json, input: SecretInput | undefined, existing: SecretFields = {}): Json {
  if (input === undefined && Object.keys(existing.secrets ?? {}).length === 0) return run;
  requireImageForPullSecret(input, (run.docker ?? run.ucr) !== undefined);
  return { ...run, ...applyInput(run, input ?? NO_INPUT, existing) };
}

export function requireImageForPullSecret(input: SecretInput | undefined, hasImage: boolean): void {
  if (input?.pullSecret && !hasImage) throw invalidFlagError('--pull-secret', 'requires --image');
}

function fieldsOfApp({ container, env, files, secrets }: AppFields): SecretFields {
  return { env, files, secrets, volumes: container?.volumes, pull_secret: container?.docker?.pullConfig?.secret };
}

function applyInput(fields: SecretFields, input: SecretInput, existing: SecretFields) {
  const declared = new Map(Object.entries(fields.secrets ?? {}));
  /** Returns a key that stands for `source`, preferably `current`. A stored key with that name may have another source. */
  const keyFor = (source: string, current: string | null | undefined): string => {
    if (current && secretSourceOf({ secrets: fields.secrets ?? {} }, current) === source) return current;
    let key = source;
    while ((declared.get(key)?.source ?? source) !== source) key += '+';
    if (key !== source) declared.set(key, { source });
    return key;
  };
  const env = new Map(Object.entries(fields.env ?? {}));
  for (const [name, source] of input.variables) {
    const [current] = keysOf([env.get(name) ?? '']);
    if (source !== undefined) {
      const secret = keyFor(source, current);
      env.set(name, { secret });
      declared.set(secret, { source });
    } else if (current !== undefined) env.delete(name);
  }
  const { pullSecret } = input;
  const edited = {
    env: Object.fromEntries(env),
    files: editFiles(fields.files ?? {}, input, keyFor),
    // A secret volume is Marathon's form of a secret file.
    volumes: (fields.volumes ?? []).filter(
      ({ containerPath, secret }) =>
        secret === undefined ||
        !input.files.some(({ flag, path }) => flag === '--secret-file' && path === containerPath),
    ),
    pull_secret: (pullSecret ? keyFor(pullSecret, fields.pull_secret) : (pullSecret ?? fields.pull_secret)) || null,
  };
  const used = new Set(usedKeys(edited));
  for (const key of usedKeys(existing)) if (!used.has(key)) declared.delete(key);
  return { ...edited, secrets: Object.fromEntries(declared) };
}

/** Applies the file flags. A file that is set again keeps its mode, unless the flag has one. */
function editFiles(
  before: FileMap,
  input: SecretInput,
  keyFor: (source: string, current: string | undefined) => string,
): FileMap {
  const files = new Map(Object.entries(before));
  const replaced = new Map<string, FileSpec>();
  for (const { flag, path } of input.files)
    for (const [own, file] of files) {
      const isSameKind = (file.secret !== undefined) === (flag === '--secret-file');
      if (isSameKind && (own === path || own.startsWith(directoryPrefix(path)))) {
        replaced.set(`${flag} ${own}`, file);
        files.delete(own);
      }
    }
  for (const { entries, flag, path } of input.files)
    for (const [own, file] of entries) {
      // The placeholder in a local directory must not replace a secret file.
      if (own !== path && files.get(own)?.secret !== undefined) continue;
      const { mode, secret } = replaced.get(`${flag} ${own}`) ?? {};
      files.set(own, { mode, ...file, secret: file.secret && keyFor(file.secret, secret) });
    }
  return Object.fromEntries(files);
}

function usedKeys({ env = {}, files = {}, pull_secret, volumes = [] }: SecretFields): readonly string[] {
  return keysOf([...Object.values(env), ...Object.values(files), ...volumes, { secret: pull_secret ?? undefined }]);
}

function keysOf(fields: readonly (string | Pick<FileSpec, 'secret'>)[]): readonly string[] {
  return fields.flatMap((field) => (typeof field === 'string' ? [] : (field.secret ?? [])));
}
