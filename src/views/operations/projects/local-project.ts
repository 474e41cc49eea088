/** A project as its user wrote it, in Compose files or a project file. The caller provides the files and variables. */
import { resolve } from 'node:path';
import { assert } from '../../../base/assert.js';
import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { mapValues } from '../../../base/map-values.js';
import { isRejection, reject } from '../../../base/rejection.js';
import { type ComposeConversion, type ComposeFlags, convertCompose } from '../../../compose/convert-compose.js';
import type { UserFiles } from '../../../compose/user-files.js';
import type { ProjectChangeResponse } from '../../../services/api/changes.js';
import type { AppDocument, ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { withoutFileAccess } from '../../../services/formats/native/file-access.js';
import {
  type DefinitionSource,
  isProjectSource,
  parseDefinitionFile,
} from '../../../services/formats/parse-definitions.js';
import { COMPOSE_PROJECT_LABEL } from '../../../services/spec/project-spec.js';
import { hasOwner } from '../../../wire/file-modes.js';
import { noteLine, type PlanLine, warningLine } from '../../fields/services/plan-lines.js';

/** `composeName` is set only if the project comes from Compose files. */
export type LocalProject = Omit<ComposeConversion, 'composeName'> & { readonly composeName?: string };

/** Parses a project file, or converts Compose files. Throws BAD_INPUT with all errors and their lines. */
export function parseProject(
  files: UserFiles,
  sources: readonly DefinitionSource[],
  flags: ComposeFlags,
  environment: NodeJS.ProcessEnv,
): LocalProject {
  const native = sources.find(isProjectSource);
  if (native === undefined) return convertCompose(files, sources, flags, environment);
  const flag = (['project', 'profile', 'env-file', 'role'] as const).find((name) => flags[name]);
  if (flag !== undefined) throw invalidFlagError(`--${flag}`, 'applies only to a Compose file: remove the flag');
  if (sources.flatMap(({ documents }) => documents).length > 1)
    throw new MesoError(
      'BAD_INPUT',
      `${native.file}: a project cannot be combined with other files or documents: deploy them separately`,
    );
  const [source] = parseDefinitionFile(native.documents, native.file, undefined, () =>
    files.createInliner(native.directory),
  ).projects;
  assert(source !== undefined, 'the file has a project');
  const { name, secrets: declared = {} } = source.value as ProjectDocument;
  const secrets = new Map<string, Uint8Array>();
  const errors: string[] = [];
  for (const [key, { env, from }] of Object.entries(declared)) {
    const value =
      from === undefined
        ? env && readVariable(environment, env, files)
        : files.readSecret(resolve(native.directory, String(from)));
    if (isRejection(value))
      errors.push(source.locate(['secrets', key], `cannot read ${from ?? 'the variable'}: ${value.message}`));
    else if (value) secrets.set(key, value);
  }
  if (errors.length > 0) throw new MesoError('BAD_INPUT', errors.join('\n'));
  return {
    name,
    source,
    secrets,
    inactiveServices: [],
    warnings: [],
    notes: [],
    ports: new Map(),
    directory: native.directory,
  };
}

/** Returns the project for a scheduler before 0.4.0, which would reject the owners and writability of files. */
export function withReadOnlyFiles(project: LocalProject): LocalProject {
  const { source } = project;
  const services = source.value.services as Readonly<Record<string, AppDocument>>;
  const earlier = mapValues(services, withoutFileAccess);
  const warnings = Object.entries(services).flatMap(([name, { files = {} }]) =>
    earlier[name] !== services[name] && Object.values(files).some((file) => file.writable || hasOwner(file))
      ? `the files of ${name} are read-only and belong to the container's user until the masters run 0.4.0 or later`
      : [],
  );
  return {
    ...project,
    warnings: [...project.warnings, ...warnings],
    source: { ...source, value: { ...source.value, services: earlier } },
  };
}

/**
 * Reads a secret from an environment variable. The error omits `name`, which is the secret itself if a template has
 * expanded `env: $NAME`.
 */
function readVariable(environment: NodeJS.ProcessEnv, name: string, { isPasted }: UserFiles) {
  const value = Object.hasOwn(environment, name) ? environment[name] : undefined;
  return value === undefined
    ? reject('invalid', `it is not set: ${isPasted ? 'add it to .env' : 'export it'}`)
    : new TextEncoder().encode(value);
}

/** Keys that change in routine deployments. A change to only these does not show a service's notes again. */
const ROUTINE_KEYS = ['args', 'env', 'files', 'image', 'instances', 'labels'];

/**
 * Returns all warnings, and the notes about services that `plan` creates or reconfigures. Without a plan, returns all
 * notes.
 */
export function describeNotes(
  { notes, warnings }: LocalProject,
  plan?: Pick<ProjectChangeResponse, 'services'>,
): readonly PlanLine[] {
  const isChanged = (name: string | undefined) =>
    plan?.services.some((one) =>
      one.change === 'create'
        ? one.name === (name ?? one.name)
        : one.name === name && one.keys.some((key) => !ROUTINE_KEYS.includes(key)),
    ) ?? true;
  const due = notes.filter(({ service }) => isChanged(service));
  return [...warnings.map(warningLine), ...due.map(({ message }) => noteLine(message))];
}

/**
 * Throws if the deployed workloads belong to another Compose project with the same normalized name. Otherwise `my_shop`
 * and `my-shop` would share apps, volumes and secrets.
 */
export function requireSameProject(
  { composeName, name }: LocalProject,
  deployed: readonly { readonly labels?: Readonly<Record<string, string>> | undefined }[],
): void {
  const owner = deployed
    .map(({ labels }) => labels?.[COMPOSE_PROJECT_LABEL])
    .find((one) => one !== undefined && one !== composeName);
  if (owner !== undefined && composeName !== undefined)
    throw new MesoError(
      'REFUSED',
      `the project ${composeName} needs the group /${name}, which belongs to the project ${owner}. Choose another name with --project, or update that project with --project ${owner}`,
    );
}

/**
 * If `sent` rejects with an error that has no field paths, such as a conflict, prefixes each line of the message that
 * mentions a service with that service's source position.
 */
export function withServiceLines<Response>({ name, source }: LocalProject, sent: Promise<Response>): Promise<Response> {
  return sent.catch((error) => {
    if (!(error instanceof MesoError) || error.details.fields !== undefined) throw error;
    const keys = Object.keys(source.value.services as object);
    const names = new Map(
      keys.flatMap((key) => [`/${name}/${key}`, `${name}/${key}`, `${name}.${key}`].map((id) => [id, key] as const)),
    );
    const lines = error.message.split('\n').map((why) => {
      const [key] = why.match(/[\w./-]*\w/g)?.flatMap((word) => names.get(word) ?? []) ?? [];
      return key === undefined ? why : source.locate(['services', key], why);
    });
    throw new MesoError(error.code, lines.join('\n'), error);
  });
}
