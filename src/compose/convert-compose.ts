/** Converts Compose files to a project document. It contacts no cluster. */
import { delimiter, dirname, join, relative, resolve } from 'node:path';
import { MesoError } from '../base/error.js';
import { invalidFlagError } from '../base/flags/bad-flag.js';
import { replaceControlChars } from '../base/text/sanitize.js';
import { yamlErrorAtOffset } from '../base/text/yaml-text.js';
import type { DefinitionSource, SourceDocument } from '../services/formats/parse-definitions.js';
import { parseDefinitionDocument } from '../services/formats/read-files.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { formatWarning } from '../services/spec/warnings.js';
import { validateRole } from '../wire/validation/roles.js';
import { type ChangedRule, findChangedRules } from './changed-rules.js';
import { convertProject } from './convert-project.js';
import type { DeployRules } from './deploy-rules.js';
import { type Diagnostic, Diagnostics } from './diagnostics.js';
import { refuseLocalFiles } from './pasted-files.js';
import { type Project, readProject } from './project.js';
import { type EnvFileGroups, listEnvFiles, readVariables, type UserFiles } from './user-files.js';

export interface ComposeFlags extends DeployRules {
  readonly project?: string | undefined;
  readonly profile?: readonly string[] | undefined;
  readonly 'env-file'?: readonly string[] | undefined;
  readonly role?: string | undefined;
  /** Also builds the services that have both `image` and `build`. */
  readonly build?: boolean | undefined;
}

/** A note about a harmless difference from Docker's behavior, printed only when its service is created or changed. */
export interface ComposeNote {
  /** The key in the document's `services`, or undefined if the note is about the whole project. */
  readonly service: string | undefined;
  /** The text of the note, prefixed with the file and line. */
  readonly message: string;
}

export interface ComposeConversion {
  /** The project's name in the document. */
  readonly name: string;
  /**
   * The original Compose name, stored in the label `mesoctl.compose.project`. It distinguishes `my_shop` from
   * `my-shop`, which have the same `name`.
   */
  readonly composeName: string;
  /**
   * The validated `kind: project` document, with files inlined. `locate` maps its paths to Compose files and lines. The
   * document has `role` only with `--role`, and omits ports that only an image declares. It has no `secrets` section,
   * and refers to secrets as `{secret: PROJECT/KEY}`, without a version.
   */
  readonly source: SourceDocument;
  /** The secret values to store, by KEY. Each is stored under the name `PROJECT/KEY`. */
  readonly secrets: ReadonlyMap<string, Uint8Array>;
  /** The services of profiles that are not selected, named as in the document. They must be neither changed nor pruned. */
  readonly inactiveServices: readonly string[];
  /** Maps each service's name in the document to its published container ports and whether it has an `expose` key. */
  readonly ports: ReadonlyMap<string, { readonly published: readonly number[]; readonly hasExpose: boolean }>;
  /** Warnings to print at every deployment, each prefixed with its file and line. */
  readonly warnings: readonly string[];
  /** Converts the project by the rules of 0.2.0 (`hasEarlierRules`), for deployment as separate apps and jobs. */
  readonly earlierDocument?: () => SourceDocument['value'];
  readonly changedRules?: readonly ChangedRule[];
  /** Maps each volume that the document calls by its `name` to its key in the Compose file. */
  readonly volumeKeys?: ReadonlyMap<string, string | undefined>;
  /** See `MountConverter.formerNames`. */
  readonly formerVolumeNames?: ReadonlyMap<string, readonly string[]>;
  /** See `MountConverter.hasFilesInVolumes`. */
  readonly hasFilesInVolumes?: boolean;
  readonly notes: readonly ComposeNote[];
  /** The base directory for relative paths in the services' `build` settings. */
  readonly directory: string;
  /** The variables from the environment and `.env`. Build secrets can take their values from them. */
  readonly variables?: ReadonlyMap<string, string>;
}

const DEFAULT_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const OVERRIDE_FILES = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);

/**
 * Returns the Compose files to read when the user names none. Uses COMPOSE_FILE if set, and otherwise searches upward
 * from `start` for a default file and its override file. Throws BAD_INPUT if no file is found.
 */
export function findComposeFiles(
  files: UserFiles,
  flags: ComposeFlags,
  environment: NodeJS.ProcessEnv,
  start: string,
): readonly string[] {
  const envFiles = chooseEnvFiles(flags, environment, [start]);
  const variables = readVariables(files, toMap(environment), envFiles, new Diagnostics());
  const listed = variables.get('COMPOSE_FILE')?.split(variables.get('COMPOSE_PATH_SEPARATOR') || delimiter);
  if (listed?.[0]) return listed.map((path) => relative('.', resolve(start, path)));
  for (let directory = resolve(start); ; directory = dirname(directory)) {
    const find = (names: readonly string[]) => names.map((name) => join(directory, name)).find(files.exists);
    const main = find(DEFAULT_FILES);
    if (main !== undefined) return [main, find(OVERRIDE_FILES) ?? []].flat().map((path) => relative('.', path));
    if (directory === dirname(directory))
      throw new MesoError(
        'BAD_INPUT',
        'there is no compose.yaml in this directory or its parents: name a file with -f',
      );
  }
}

/** Merges the files in their order, and converts the result. Throws BAD_INPUT with all errors and their lines. */
export function convertCompose(
  files: UserFiles,
  sources: readonly DefinitionSource[],
  flags: ComposeFlags,
  environment: NodeJS.ProcessEnv,
): ComposeConversion {
  const invalidRole = flags.role === undefined ? undefined : validateRole(flags.role);
  if (invalidRole !== undefined) throw invalidFlagError('--role', invalidRole.message);
  const { directory = '.', file, isPiped = false, searchedFrom = directory } = sources[0] ?? {};
  const { hasEarlierRules } = flags;
  const envFiles = chooseEnvFiles(flags, hasEarlierRules ? {} : environment, [searchedFrom, directory]);
  const options = {
    ...{ name: flags.project, profiles: flags.profile, files, envFiles, hasEarlierRules },
    ...{ environment: toMap(environment), directory: resolve(directory), isPiped, prefersBuild: flags.build },
  };
  const report = files.isPasted ? Diagnostics.forPastedText() : new Diagnostics();
  const project = readProject(sources, options, report);
  if (files.isPasted) {
    refuseLocalFiles(project, report);
    throwErrors(project, report, file);
  }
  const { composeName, name, services } = project;
  const { document, readValues, sourceOf, ...mounts } = convertProject(project, flags.role, report);
  const secrets = readValues();
  // By the earlier rules, the services are validated as separate apps and jobs, which share no volumes.
  if (services.length > 0 && !hasEarlierRules) {
    const { errors, warnings } = parseDefinitionDocument(document, () => undefined);
    for (const { at, why } of errors) report.at(...sourceOf(at)).fail(why);
    for (const { at, why } of warnings) report.at(...sourceOf(at)).warn(why);
  }
  throwErrors(project, report, file);
  const ofLevel = (level: Diagnostic['level']) => findRelevant(project, report, level);
  const notes = Array.from(format(ofLevel('note'), project), ([message, [section, own]]) => ({
    service: services.find((service) => section === 'services' && service.name === own)?.key,
    message,
  }));
  return {
    ...{ name, composeName, directory, secrets, notes, warnings: [...format(ofLevel('warning'), project).keys()] },
    source: { value: document, locate: (at, why) => locate({ at: sourceOf(at), why }, project) },
    earlierDocument: () =>
      convertProject({ ...project, options: { ...options, hasEarlierRules: true } }, flags.role, new Diagnostics())
        .document,
    changedRules: findChangedRules(project, document),
    ...mounts,
    ports: new Map(
      services.map(({ key, keys: { expose, ports = [] } }) => [
        key,
        { published: ports.flatMap(({ target }) => target), hasExpose: expose !== undefined },
      ]),
    ),
    inactiveServices: findInactive(project).map(({ key }) => key),
    variables: project.variables,
  };
}

function findInactive({ allServices, services }: Project) {
  return allServices.filter(({ key }) => !services.some((service) => service.key === key));
}

/** Returns the diagnostics of a level, without those that concern only services of inactive profiles. */
function findRelevant(project: Project, report: Diagnostics, level: Diagnostic['level']): readonly Diagnostic[] {
  const inactive = findInactive(project);
  const isRelevant = ({ at, origin }: Diagnostic) =>
    (origin !== undefined && project.activeOrigins.has(origin)) ||
    !inactive.some((service) => at[0] === 'services' && at[1] === service.name);
  return report.all.filter((one) => one.level === level && isRelevant(one));
}

function throwErrors(project: Project, report: Diagnostics, file: string | undefined): void {
  const errors = findRelevant(project, report, 'error');
  if (errors.length === 0) return;
  // Also prints the interpolation warnings for values that have errors, because an unset variable is often the cause.
  const causes = findRelevant(project, report, 'warning').filter(
    ({ at, origin }) => origin && at.length > 2 && errors.some((error) => at.every((step, i) => step === error.at[i])),
  );
  const lines = [
    ...format(errors, project).keys(),
    ...[...format(causes, project).keys()].map((line) => `warning: ${line}`),
  ];
  throw new MesoError('BAD_INPUT', lines.join('\n'), { details: { file } });
}

/** Returns the env files that the user names, or else the `.env` of each directory. */
function chooseEnvFiles(
  flags: ComposeFlags,
  environment: NodeJS.ProcessEnv,
  directories: readonly string[],
): EnvFileGroups {
  const { COMPOSE_DISABLE_ENV_FILE = '', COMPOSE_ENV_FILES } = environment;
  const named = flags['env-file'] ?? COMPOSE_ENV_FILES?.match(/[^,]+/g);
  if (named)
    return [
      listEnvFiles(
        named.map((path) => resolve(path)),
        '.',
      ),
    ];
  if (/^(true|t|1)$/i.test(COMPOSE_DISABLE_ENV_FILE)) return [];
  return [...new Set(directories.map((path) => resolve(path)))].map((directory) => listEnvFiles(undefined, directory));
}

function toMap(environment: NodeJS.ProcessEnv): ReadonlyMap<string, string> {
  return new Map(Object.entries(environment) as [string, string][]);
}

/** Returns each distinct message with its path, ordered by file and line. */
function format(found: readonly Diagnostic[], project: Project): ReadonlyMap<string, FieldPath> {
  const located = found.map((one) => ({ one, ...(one.origin ?? project.originOf(one.at)) }));
  located.sort((a, b) => a.file.localeCompare(b.file) || a.offset - b.offset);
  return new Map(located.map(({ one }) => [locate(one, project), one.at]));
}

function locate({ at, origin, why }: Omit<Diagnostic, 'level'>, project: Project): string {
  // Messages about `.env` have no path, and name their own file and line.
  if (at.length === 0 && origin === undefined) return replaceControlChars(why);
  const position = origin ?? project.originOf(at);
  return replaceControlChars(yamlErrorAtOffset(position, position.offset, formatWarning({ at, why })).message);
}
