/** Reads a project from Compose files or from a project file. It contacts no cluster. */

import { sh } from '../../../base/text/shell-word.js';
import { type ComposeFlags, findComposeFiles } from '../../../compose/convert-compose.js';
import { withImageCheckKey } from '../../../services/formats/native/image-check.js';
import type { DefinitionSource } from '../../../services/formats/parse-definitions.js';
import { describeNotes, type LocalProject, parseProject } from '../../../views/operations/projects/local-project.js';
import { readDefinitionSources } from '../../shared/files/definition-files.js';
import { diskFiles } from '../../shared/files/disk-files.js';
import { openConsole } from '../../shared/output/console.js';
import { formatJsonOrYaml } from '../../shared/output/output-format.js';
import { printPlanLines } from '../app/apply-documents.js';

export interface ProjectFileFlags extends ComposeFlags {
  readonly file?: readonly string[] | undefined;
}

export async function readProjectSources(
  flags: ProjectFileFlags,
  searchedFrom = '.',
): Promise<readonly DefinitionSource[]> {
  if (flags.file !== undefined) return readDefinitionSources(flags.file);
  const sources = await readDefinitionSources(findComposeFiles(diskFiles, flags, process.env, searchedFrom));
  return sources.map((source) => ({ ...source, searchedFrom }));
}

/** Reads a project with this machine's files and variables. */
export function readProject(sources: readonly DefinitionSource[], flags: ComposeFlags): LocalProject {
  return parseProject(diskFiles, sources, flags, process.env);
}

/**
 * Returns the project converted by the rules of version 0.2.0, for deployment as separate apps and jobs. The current
 * rules yield different definitions, which would restart unchanged services and repeat their migrations.
 */
export function withEarlierRules(project: LocalProject): LocalProject {
  const { earlierDocument, source } = project;
  const warnings = [
    ...project.warnings,
    'only a release of a project makes ports private, so every port of these services is open at a random port of its agent',
  ];
  return { ...project, warnings, source: { ...source, value: earlierDocument?.() ?? source.value } };
}

/** Implements `project convert`. */
export async function printProjectDocument(
  flags: ProjectFileFlags & Parameters<typeof openConsole>[0] & { readonly json: boolean },
): Promise<void> {
  const project = readProject(await readProjectSources(flags), flags);
  const { name, secrets, source } = project;
  const console = openConsole(flags);
  printPlanLines(describeNotes(project), console);
  for (const key of 'secrets' in source.value ? [] : secrets.keys())
    console.printMessage(`The project needs a secret: ${sh`mesoctl secret set ${`${name}/${key}`} --file FILE`}`);
  await console.print(await formatJsonOrYaml(flags.json ? 'json' : 'yaml', withImageCheckKey(source.value)));
}
