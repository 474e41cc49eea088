/** Connects the converter to the file system and to the validation of definition files, and gives each message its line. */
import { statSync } from 'node:fs';
import { posix, resolve } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { isScalar, isSeq, type YAMLMap } from '../../base/text/yaml.js';
import { type ParsedYamlDocument, yamlErrorAtOffset } from '../../base/text/yaml-text.js';
import { SECRET_LIMITS } from '../../security/secrets/secret-rules.js';
import { parseDefinitionDocument, readAppOrPod } from '../../services/api/definition-formats.js';
import {
  type AppSpec,
  type FieldError,
  type FieldPath,
  formatWarning,
  isSpecErrors,
  routesOf,
} from '../../services/api/definitions.js';
import { nodeAt, type SourceDocument } from '../../views/operations/parse-definitions.js';
import { replaceControlChars } from '../../views/text/width.js';
import { validateRole } from '../../wire/validation/roles.js';
import type { DefinitionSource } from '../app/definition-files.js';
import { invalidFlagError } from '../args/bad-flag.js';
import { FileInliner } from '../config-files/inline-files.js';
import { readLocalFiles } from '../config-files/local-files.js';
import { readFileUpTo } from '../input/read-bytes.js';
import { type Json, MERGE_REMEDY } from './compose-schema.js';
import { type ClusterInputs, type ConvertedService, convertProject } from './convert-project.js';
import { Diagnostics, type LocalFiles, type Project, readProject } from './project.js';

export interface ComposeFlags {
  readonly project?: string | undefined;
  readonly profile?: readonly string[] | undefined;
  readonly 'env-file'?: readonly string[] | undefined;
  readonly role?: string | undefined;
}

export interface Conversion {
  /** `spec` is the definition of an app, without the defaults that depend on the cluster. */
  readonly services: readonly (ConvertedService & { readonly source: SourceDocument; readonly spec?: AppSpec })[];
  /** The values of the secrets that the project sets, by name. */
  readonly secrets: ReadonlyMap<string, Uint8Array>;
  readonly warnings: readonly string[];
}

export class ComposeFile {
  readonly project: Project;
  /** Whatever is reported here is part of each later conversion. */
  readonly report = new Diagnostics();
  readonly #file: string;
  readonly #yaml: ParsedYamlDocument;

  /** `sources` must include a Compose document. */
  constructor(sources: readonly DefinitionSource[], flags: ComposeFlags, environment = process.env) {
    const [source] = sources;
    const [yaml, ...others] = sources.flatMap(({ documents }) => documents);
    if (source === undefined || yaml === undefined || sources.length + others.length > 1)
      throw new MesoError(
        'BAD_INPUT',
        `a Compose file cannot be combined with other files or documents. Deploy them separately, or ${MERGE_REMEDY}`,
      );
    const invalidRole = flags.role === undefined ? undefined : validateRole(flags.role);
    if (invalidRole !== undefined) throw invalidFlagError('--role', invalidRole.message);
    this.#file = source.file;
    this.#yaml = yaml;
    const options = {
      ...{ name: flags.project, profiles: flags.profile, envFiles: flags['env-file']?.map((path) => resolve(path)) },
      ...{ environment, directory: resolve(source.directory), isPiped: source.isPiped, files: localFiles() },
    };
    this.project = readProject(yaml.document.contents as YAMLMap, options, this.report);
  }

  /** Converts and validates the project. `takenRoutes` maps the routes of other apps to their ids. Throws BAD_INPUT with all errors. */
  convert(inputs: ClusterInputs, takenRoutes: Iterable<readonly [string, string]> = []): Conversion {
    const { project } = this;
    const isEnabled = ({ at: [key, name] }: FieldError) =>
      key !== 'services' || name === undefined || project.services.some((service) => service.name === name);
    const report = new Diagnostics([], this.report.errors.filter(isEnabled), this.report.warnings.filter(isEnabled));
    const converted = convertProject(project, inputs, report);
    const services = converted.services.flatMap((service) => this.#validate(service, report));
    checkRoutes(services, new Map(takenRoutes), report);
    const [errors, warnings] = [this.#format(report.errors), this.#format(report.warnings)];
    if (errors.length === 0) return { services, secrets: converted.secrets, warnings };
    // An unset variable is often the cause of an error in the same value.
    const causes = report.warnings.filter(
      ({ at }) => at.length > 2 && report.errors.some((error) => at.every((step, i) => step === error.at[i])),
    );
    const lines = [...errors, ...this.#format(causes).map((line) => `warning: ${line}`)];
    throw new MesoError('BAD_INPUT', lines.join('\n'), { details: { file: this.#file } });
  }

  /** Adds a position to each line of a scheduler's rejection that names a service. A conflict has no field path, only ids in its text. */
  locateRejection(error: unknown): unknown {
    if (!(error instanceof MesoError) || error.details.fields !== undefined) return error;
    const names = new Map(this.project.services.map(({ id, name }) => [id, name]));
    const lines = error.message.split('\n').map((why) => {
      const [name] = why.match(/[\w./-]*\w/g)?.flatMap((word) => names.get(word) ?? []) ?? [];
      return name === undefined ? why : this.#locate({ at: ['services', name], why });
    });
    return new MesoError(error.code, lines.join('\n'), error);
  }

  #validate(converted: ConvertedService, report: Diagnostics): Conversion['services'] {
    const { originOf } = converted;
    const inliner = new FileInliner(this.project.options.directory);
    const document = inliner.inline(converted.document) as Json;
    const { definitions, errors, warnings } = parseDefinitionDocument(document, (at) => {
      const value = at.reduce<unknown>((parent, step) => (parent as Json | undefined)?.[step], document);
      return value === undefined || typeof value === 'object' ? undefined : String(value);
    });
    for (const { at, why } of [...inliner.errors, ...errors]) report.at(...originOf(at)).fail(why);
    for (const { at, why } of warnings) report.at(...originOf(at)).warn(why);
    const locate = (at: FieldPath, why: string) => this.#locate({ at: originOf(at), why });
    return definitions.map(({ json, kind }) => {
      const spec = kind === 'app' ? readAppOrPod(json, { isPartial: false }) : undefined;
      return {
        ...converted,
        document,
        source: { value: document, locate },
        ...(spec && !isSpecErrors(spec) && { spec }),
      };
    });
  }

  #format(found: readonly FieldError[]): readonly string[] {
    const ordered = found.toSorted((a, b) => this.#offsetOf(a.at) - this.#offsetOf(b.at));
    return [...new Set(ordered.map((one) => this.#locate(one)))];
  }

  #locate(found: FieldError): string {
    const source = { file: this.#file, lines: this.#yaml.lines };
    const { message } = yamlErrorAtOffset(source, this.#offsetOf(found.at), formatWarning(found));
    // Only messages about `.env` have no path, and they name their own file and line.
    return replaceControlChars(found.at.length === 0 ? found.why : message);
  }

  /** Returns the position of `at` or its nearest ancestor. A key may also be written as the list item `KEY` or `KEY=VALUE`. */
  #offsetOf(at: FieldPath): number {
    const parent = nodeAt(this.#yaml, at.slice(0, -1));
    const items = isSeq(parent) ? parent.items.filter(isScalar) : [];
    const node = items.find(({ source }) => source?.split('=')[0] === at.at(-1)) ?? nodeAt(this.#yaml, at, true);
    return node?.range?.[0] ?? (at.length === 0 ? 0 : this.#offsetOf(at.slice(0, -1)));
  }
}

function checkRoutes(services: Conversion['services'], owners: Map<string, string>, report: Diagnostics): void {
  for (const { originOf, service, spec } of services) {
    for (const [i, { key }] of (spec === undefined ? [] : routesOf(spec)).entries()) {
      const { fail } = report.at(...originOf(['routes', i]));
      if (owners.has(key))
        fail(`${owners.get(key)} already has the route ${key}: use another port or host, or remove it there`);
      else owners.set(key, service.id);
    }
  }
}

/** Reads each file once, so that all conversions of one command agree, and a secret can come from a pipe. */
export function localFiles(): LocalFiles {
  const once = <Args extends string[], T>(read: (...args: Args) => T) => {
    const results = new Map<string, T | Rejection>();
    return (...args: Args) => {
      const key = args.join('\0');
      try {
        if (!results.has(key)) results.set(key, read(...args));
      } catch (error) {
        results.set(key, reject('invalid', getErrorMessage(error)));
      }
      return results.get(key) as T | Rejection;
    };
  };
  return {
    // A directory named .env is usually a Python environment.
    text: once((path: string) =>
      statSync(path, { throwIfNoEntry: false })?.isDirectory() === false ? readTextFileSync(path) : undefined,
    ),
    secret: once(
      (path: string) =>
        readFileUpTo(path, SECRET_LIMITS.valueBytes) ??
        reject('invalid', `it exceeds ${SECRET_LIMITS.valueBytes / 1024} KiB`),
    ),
    entries: once((target: string, path: string) => {
      const entries = readLocalFiles(target, path);
      const isExecutable = (own: string) => (statSync(resolve(path, posix.relative(target, own))).mode & 0o100) !== 0;
      return isRejection(entries)
        ? entries
        : entries.map(([own, file]) => [own, isExecutable(own) ? { ...file, mode: '0555' } : file] as const);
    }),
  };
}
