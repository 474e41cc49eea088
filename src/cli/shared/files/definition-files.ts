/**
 * Reads app and job definitions from YAML or JSON files. A file's errors are reported together, with line and column,
 * before the cluster is contacted.
 */

import { dirname } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { parseYamlDocuments } from '../../../base/text/yaml-text.js';
import {
  type DefinitionSource,
  type LocatedDefinition,
  parseDefinitions,
  type Warn,
} from '../../../services/formats/parse-definitions.js';
import { readFlagInput, STDIN } from '../input/flag-file.js';
import { FileInliner } from './inline-files.js';

/** Reads the files, where `-` means stdin. Throws BAD_INPUT. */
export async function readDefinitionSources(paths: readonly string[]): Promise<readonly DefinitionSource[]> {
  const sources: DefinitionSource[] = [];
  for (const path of paths) {
    const file = path === STDIN ? 'stdin' : path;
    const isPiped = path === STDIN || /^\/(dev\/(stdin$|fd\/)|proc\/self\/fd\/)/.test(path);
    const documents = parseYamlDocuments(await readFlagInput('FILE', path), file);
    sources.push({ file, documents, directory: isPiped ? '.' : dirname(path), isPiped });
  }
  return sources;
}

export function isComposeSource({ documents }: DefinitionSource): boolean {
  return documents.some(
    ({ document }) =>
      !document.has('id') && !document.has('kind') && (document.has('services') || document.has('include')),
  );
}

/** Returns the definitions of all files. Throws BAD_INPUT. */
export function definitionsOf(sources: readonly DefinitionSource[], warn?: Warn) {
  const found = new Map<string, LocatedDefinition & Pick<DefinitionSource, 'directory'>>();
  for (const { directory, documents, file } of sources) {
    const definitions = parseDefinitions(documents, file, warn, () => new FileInliner(directory));
    if (definitions.length === 0) throw new MesoError('BAD_INPUT', `${file} defines no apps or jobs`);
    for (const definition of definitions) {
      const name = `${definition.kind} ${definition.id}`;
      if (found.has(name)) throw new MesoError('BAD_INPUT', `${file}: ${name} is defined twice`);
      found.set(name, { ...definition, directory });
    }
  }
  return [...found.values()];
}
