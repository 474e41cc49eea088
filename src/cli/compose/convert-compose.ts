/** Converts Compose files to a project document. It reads local files, and contacts no cluster. */
import { existsSync } from 'node:fs';
import { delimiter, dirname, join, posix, relative, resolve } from 'node:path';
import { MesoError } from '../../base/error.js';
import { readJob } from '../../services/api/definition-formats.js';
import type { FieldPath } from '../../services/api/definitions.js';
import { toNativeDocument } from '../../services/api/documents.js';
import type { SourceDocument } from '../../views/operations/parse-definitions.js';
import type { DefinitionSource } from '../app/definition-files.js';
import { ComposeFile, type ComposeFlags, localFiles } from './compose-file.js';
import { Diagnostics, readVariables } from './project.js';

/** A harmless difference from Docker. It is worth printing only when its service is created or changed. */
export interface ComposeNote {
  /** The key in the document's `services`, or undefined if the note is about the whole project. */
  readonly service: string | undefined;
  /** It begins with the file and line. */
  readonly message: string;
}

export interface ComposeConversion {
  /** The project's name in the document. */
  readonly name: string;
  /** The name under Compose, which is the value of `mesoctl.compose.project`. `my_shop` and `my-shop` both become `my-shop`. */
  readonly composeName: string;
  /**
   * The valid `kind: project` document with its files inlined, and the lookup of the Compose file and line for a path in it. It has `role` only with
   * `--role`, and lacks the ports that only an image declares. It has no `secrets`: a reference to one is `{secret: PROJECT/KEY}`, without a version.
   */
  readonly source: SourceDocument;
  /** The values to store, by their key in the document's `secrets`. The secret's name is `PROJECT/KEY`. */
  readonly secrets: ReadonlyMap<string, Uint8Array>;
  /** The services of profiles that are not selected, named as in the document. They must be neither changed nor pruned. */
  readonly inactiveServices: readonly string[];
  /** The container ports in each service's `ports`, and whether it has `expose`, by its name in the document. */
  readonly ports: ReadonlyMap<string, { readonly published: readonly number[]; readonly hasExpose: boolean }>;
  /** Each begins with its file and line, and is printed at every deployment. */
  readonly warnings: readonly string[];
  readonly notes: readonly ComposeNote[];
}

const DEFAULT_FILES = ['compose.yaml', 'compose.yml', 'docker-compose.yml', 'docker-compose.yaml'];
const OVERRIDE_FILES = ['compose', 'docker-compose'].flatMap((name) => [
  `${name}.override.yml`,
  `${name}.override.yaml`,
]);

/**
 * Returns the files that Compose reads if none is named: those of COMPOSE_FILE, or else the default file of the nearest directory that has one, and
 * its override file. Throws BAD_INPUT if there is none.
 */
export function findComposeFiles(flags: ComposeFlags, environment = process.env, start = '.'): readonly string[] {
  const options = { envFiles: flags['env-file'], environment, directory: start, files: localFiles() };
  const variables = readVariables(options, new Diagnostics());
  const listed = variables.get('COMPOSE_FILE')?.split(variables.get('COMPOSE_PATH_SEPARATOR') || delimiter);
  if (listed?.[0]) return listed.map((path) => relative('.', resolve(start, path)));
  for (let directory = resolve(start); ; directory = dirname(directory)) {
    const find = (names: readonly string[]) => names.map((name) => join(directory, name)).find(existsSync);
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
  sources: readonly DefinitionSource[],
  flags: ComposeFlags,
  environment = process.env,
): ComposeConversion {
  const file = new ComposeFile(sources, flags, environment);
  const { allServices, composeName, name } = file.project;
  const { secrets, services, warnings } = file.convert({ role: 'marathon', imagePortsOf: () => undefined });
  const keyOf = ({ id }: { readonly id: string }) => posix.basename(id.replace(`${name}.`, ''));
  const entries = services.map(({ document, service, spec }) => {
    const { name: _name, role: _role, ...keys } = toNativeDocument(spec ?? (readJob(document) as never));
    const needs = service.dependencies.map((other) => [keyOf(other), other.kind === 'job' ? 'succeeded' : 'ready']);
    return [keyOf(service), { ...keys, needs: Object.fromEntries(needs) }];
  });
  const locate = (at: FieldPath, message: string) =>
    services.find(({ service }) => keyOf(service) === at[1])?.source.locate([], message) ?? message;
  const value = { kind: 'project', name, role: flags.role, services: Object.fromEntries(entries) };
  return {
    ...{ name, composeName, source: { value, locate }, warnings, notes: [] },
    secrets: new Map([...secrets].map(([secret, bytes]) => [secret.slice(name.length + 1), bytes])),
    ports: new Map(
      allServices.map((one) => [
        keyOf(one),
        { published: (one.keys.ports ?? []).flatMap(({ target }) => target), hasExpose: one.keys.expose !== undefined },
      ]),
    ),
    inactiveServices: allServices.filter(({ id }) => !services.some(({ service }) => service.id === id)).map(keyOf),
  };
}
