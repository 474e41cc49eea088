/** Reads a project from the texts of the web UI's editor, without the server's files and variables. */
import { MesoError } from '../../../base/error.js';
import { isMap } from '../../../base/text/yaml.js';
import type { ParsedYamlDocument } from '../../../base/text/yaml-text.js';
import { Diagnostics } from '../../../compose/diagnostics.js';
import { BUILD_REFUSAL, createPastedFiles, PASTED_DIRECTORY } from '../../../compose/pasted-files.js';
import { listEnvFiles, readVariables, type UserFiles } from '../../../compose/user-files.js';
import { findBuilds } from '../../../services/formats/native/builds.js';
import { isProjectSource, pairsOf } from '../../../services/formats/parse-definitions.js';
import { toIdSegment } from '../../../services/spec/app-id.js';
import { type LocalProject, parseProject } from '../../operations/projects/local-project.js';
import type { ProjectInput } from '../../web/projects-protocol.js';
import { parseWithinLimits } from './definition-input.js';

/** The name of the editor's text in messages. */
const FILE = 'Definition';
const COMMAND = 'mesoctl project deploy -f FILE';
/** `extends` and `env_file` copy values into each service, so these limits bound the work of a conversion. */
const MAX_SERVICES = 100;
const MAX_ENV_KIB = 64;
const MAX_ENV_LINES = 1_000;

export interface PastedEnv {
  readonly files: UserFiles;
  readonly variables: ReadonlyMap<string, string>;
}

/** Throws BAD_INPUT for an invalid or oversized text. No message quotes a value. */
export function readPastedEnv(text: string): PastedEnv {
  const tooLarge = (limit: string) => new MesoError('BAD_INPUT', `.env has more than ${limit}. Use: ${COMMAND}`);
  if (Buffer.byteLength(text) > MAX_ENV_KIB * 1024) throw tooLarge(`${MAX_ENV_KIB} KiB`);
  const files = createPastedFiles(normalize(text));
  const report = Diagnostics.forPastedText();
  const variables = readVariables(files, new Map(), [listEnvFiles(undefined, PASTED_DIRECTORY)], report);
  const error = report.all.find(({ level }) => level === 'error');
  if (error !== undefined) throw new MesoError('BAD_INPUT', error.why);
  const lines = [...variables.values()].reduce((sum, value) => sum + value.split('\n').length, 0);
  if (lines > MAX_ENV_LINES) throw tooLarge(`${MAX_ENV_LINES} variables or lines of values`);
  return { files, variables };
}

/** Parses a project document, or converts a Compose file. Throws BAD_INPUT with all errors and their lines. */
export function readPastedProject(
  { name, profiles, role, text }: Omit<ProjectInput, 'env'>,
  { files, variables }: PastedEnv,
): LocalProject {
  const documents = parseWithinLimits(normalize(text), FILE, COMMAND);
  if (documents.length === 0) throw new MesoError('BAD_INPUT', 'The text is empty: paste or upload a Compose file.');
  if (countServices(documents) > MAX_SERVICES)
    throw new MesoError('BAD_INPUT', `The project has more than ${MAX_SERVICES} services. Use: ${COMMAND}`);
  const source = { file: FILE, documents, directory: PASTED_DIRECTORY, isPiped: false };
  // The converter reads `.env` as a file, and the secrets of a project document take their values from the environment.
  const project = isProjectSource(source)
    ? parseProject(files, [source], {}, Object.fromEntries(variables))
    : parseProject(files, [source], { project: name, profile: profiles, role }, {});
  const builds = findBuilds(project.source.value).map(({ at }) =>
    project.source.locate([...at, 'build'], BUILD_REFUSAL),
  );
  if (builds.length > 0) throw new MesoError('BAD_INPUT', builds.join('\n'));
  if (project.composeName !== undefined) return { ...project, changedRules: [] };
  return withChosenRole(project, { name: name && toIdSegment(name), role });
}

/** A project document has its own name, and may have a role. The form's fields must not contradict them. */
function withChosenRole(project: LocalProject, { name, role }: Pick<ProjectInput, 'name' | 'role'>): LocalProject {
  const { source } = project;
  for (const [key, chosen] of Object.entries({ name, role }))
    if (chosen !== undefined && (source.value[key] ?? chosen) !== chosen)
      throw new MesoError(
        'BAD_INPUT',
        source.locate([key], `the ${key} of this project is ${chosen}: correct this key`),
      );
  return role === undefined ? project : { ...project, source: { ...source, value: { ...source.value, role } } };
}

/** Removes a byte order mark and converts line endings, as commands do when they read a file. */
function normalize(text: string): string {
  return text.replace(/^\uFEFF/, '').replaceAll(/\r\n?/g, '\n');
}

function countServices(documents: readonly ParsedYamlDocument[]): number {
  const counts = documents.map(({ document: { contents } }) => {
    const services = isMap(contents) ? pairsOf(contents).get('services')?.value : undefined;
    return isMap(services) ? pairsOf(services).size : 0;
  });
  return counts.reduce((sum, count) => sum + count, 0);
}
