/** Interpolates Compose files, resolves their `include` and `extends`, and merges them by Compose's rules. */
import { dirname, relative, resolve } from 'node:path';
import { isRejection } from '../base/rejection.js';
import { isMap } from '../base/text/yaml.js';
import { parseYamlDocuments } from '../base/text/yaml-text.js';
import type { DefinitionSource } from '../services/formats/parse-definitions.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { EXTENDS, INCLUDE } from './compose-schema.js';
import { type Diagnostics, readValue } from './diagnostics.js';
import { resolveLocal } from './local-paths.js';
import { DEPLOY_LOCALLY, listEnvFiles, readVariables, type UserFiles } from './user-files.js';
import { interpolate } from './variables.js';
import {
  countItems,
  type FileContext,
  type Located,
  type Origin,
  plainValueOf,
  readNode,
  withoutTags,
} from './yaml-values.js';

type Source = Pick<DefinitionSource, 'documents' | 'file'>;

/** Limit on file reads for one project. Repeated includes can multiply the work even without a cycle. */
const MAX_FILES = 1_000;
const MAX_DEPTH = 100;

/** Matches the service settings that a later file replaces instead of merging. Path segments are joined with spaces. */
const REPLACED = /^(command|entrypoint|healthcheck test|(build )?ulimits \S+)$/;
/** Matches the service settings that are merged as maps, by item name, even when written in a short or list form. */
const NAMED_ITEMS =
  /^(environment|(deploy )?labels|sysctls|depends_on|networks|build( (args|labels|additional_contexts|ssh))?)$/;
/** The paths whose values are merged as lists, even if they are written as a scalar or a map. */
const LISTED = /^(dns(_opt|_search)?|env_file|tmpfs|(build )?extra_hosts)$/;
/** Matches the lists that the conversion deduplicates, because an item's position or directory affects its meaning. */
const APPENDED = /^(volumes|tmpfs|configs|(build )?secrets|env_file)$/;

export class FileMerger {
  readonly #files: UserFiles;
  readonly #report: Diagnostics;
  /** Cache of the `services` of files that `extends` names, by the extending file's variables and then by path. */
  readonly #bases = new Map<FileContext['variables'], Map<string, Located | undefined>>();
  #filesLeft = MAX_FILES;

  constructor(files: UserFiles, report: Diagnostics) {
    this.#files = files;
    this.#report = report;
  }

  /** Merges the documents of `sources` in order. `including` is the chain of including files, used to detect cycles. */
  merge(sources: readonly Source[], context: FileContext, including: readonly string[] = []): Located | undefined {
    const files = sources.flatMap((source) =>
      this.#read(source, context).map((own) =>
        this.#withExtends(this.#withIncludes(own, [...including, resolve(source.file)])),
      ),
    );
    const merged = mergeDocuments(files);
    const root = merged && withoutTags(merged);
    setDefaultBuildContexts(childOf(root, 'services'), context);
    return root;
  }

  #read({ documents, file }: Source, context: FileContext): readonly Located[] {
    return documents.flatMap(({ document: { contents }, lines }) => {
      const origin = { ...context, file, lines, offset: contents?.range?.[0] ?? 0 };
      if (isMap(contents) && !contents.has('id') && !contents.has('kind'))
        return readNode(contents, [], origin, (text, at, own) => expand(text, at, own, this.#report));
      this.#report.from(origin).fail('this is not a Compose document, so it cannot be merged: deploy it separately');
      return [];
    });
  }

  #open(path: string, { fail }: Diagnostics): Source | undefined {
    if (this.#files.isPasted)
      return fail(`the web UI cannot read another file: copy its services into this one, or ${DEPLOY_LOCALLY}`);
    const file = relative('.', path);
    if (--this.#filesLeft < 0) return fail(`a project can read at most ${MAX_FILES} files: include each one only once`);
    const text = this.#files.readText(path);
    if (isRejection(text)) return fail(`cannot read ${file}: ${text.message}`);
    if (text !== undefined) return { file, documents: parseYamlDocuments(text, file) };
    return fail(`the file ${file} does not exist: correct the path, or download the file if it is a remote one`);
  }

  /** Merges `root` over the projects in its `include`, each of which has its own directory and variables. */
  #withIncludes(root: Located, including: readonly string[]): Located {
    const include = childOf(root, 'include');
    const { directory, variables } = root.origin;
    const report = this.#report.at('include').from(include?.origin ?? root.origin);
    const entries = (include?.value && readValue(INCLUDE, plainValueOf(include), report)) || [];
    const locate = (path: string) => resolveLocal(this.#files, directory, path);
    return entries.reduce(
      (own, { env_file, path, project_directory }, i) => {
        const at = report.at(i).from(childOf(include, i)?.origin ?? root.origin);
        const paths = path.map(locate);
        if (paths.some((one) => including.includes(one)))
          return at.fail('the file includes itself, directly or through other files: remove this entry') ?? own;
        const home = locate(project_directory ?? dirname(paths[0] ?? ''));
        const envFiles = env_file?.length ? env_file.map(locate) : undefined;
        const groups = [listEnvFiles(envFiles, home)];
        const context = { directory: home, variables: readVariables(this.#files, variables, groups, at) };
        const sources = paths.flatMap((one) => this.#open(one, at) ?? []);
        return mergeValues(without(this.merge(sources, context, including), 'name'), own, []);
      },
      without(root, 'include'),
    );
  }

  #withExtends(root: Located): Located {
    const services = childOf(root, 'services');
    if (!(services?.value instanceof Map)) return root;
    const value = new Map([...services.value].map(([name, own]) => [name, this.#extend(own, name, services, [])]));
    return { ...root, value: new Map(root.value as Map<string, Located>).set('services', { ...services, value }) };
  }

  /** Resolves a service's `extends`. `chain` lists the services that extend this one, to detect cycles. */
  #extend(own: Located, name: string, siblings: Located, chain: readonly Located[]): Located {
    const [written, rest] = [childOf(own, 'extends'), without(own, 'extends')];
    if (!written?.value) return rest;
    const report = this.#report.at('services', name, 'extends').from(written.origin);
    const { file, service } = readValue(EXTENDS, plainValueOf(written), report) ?? {};
    const services = file === undefined ? siblings : this.#servicesOf(file, written.origin, report);
    if (service === undefined || services === undefined) return rest;
    const base = childOf(services, service);
    if (base === undefined) report.fail(`${file ?? 'the file'} has no service ${service}: correct the name`);
    else if (chain.includes(base) || chain.length >= MAX_DEPTH)
      report.fail(`the services extend each other in a cycle, or more than ${MAX_DEPTH} times: remove one "extends"`);
    else {
      const inherited = withoutTags(this.#extend(base, service, services, [...chain, own]));
      report.spend(countItems(inherited));
      // A tag on the whole service applies to earlier files, not to the service that it extends.
      return { ...mergeValues(inherited, { ...rest, tag: undefined }, ['services', name]), tag: own.tag };
    }
    return rest;
  }

  #servicesOf(file: string, { directory, variables }: FileContext, report: Diagnostics): Located | undefined {
    const path = resolveLocal(this.#files, directory, file);
    const known = this.#bases.get(variables) ?? new Map<string, Located | undefined>();
    if (!known.has(path)) {
      const source = this.#open(path, report);
      const root = source && mergeDocuments(this.#read(source, { directory: dirname(path), variables }));
      const services = childOf(root, 'services');
      if (source !== undefined && services === undefined) report.fail(`${file} has no services: correct the path`);
      this.#bases.set(variables, known.set(path, services));
    }
    return known.get(path);
  }
}

/** Substitutes the variables in `text`, and reports errors and warnings at the field path `at`. */
export function expand(text: string, at: FieldPath, origin: Origin, report: Diagnostics): string {
  const { fail, limit, warn } = report.at(...at).from(origin);
  if (at.at(-1) === '<<') fail('only maps can be merged: write <<: *ANCHOR');
  if (text.includes('\u00A0'))
    warn('a non-breaking space is kept as it is. If you pasted the value, retype its spaces');
  return limit(interpolate(text, { fail, warn, lookUp: (name) => origin.variables.get(name) }));
}

function mergeDocuments(documents: readonly Located[]): Located | undefined {
  return documents.reduce<Located | undefined>((base, own) => mergeValues(base, own, []), undefined);
}

/** Gives each `build` without a context the directory of its project, whichever files contributed its other keys. */
function setDefaultBuildContexts(services: Located | undefined, context: FileContext): void {
  for (const service of services?.value instanceof Map ? services.value.values() : []) {
    const build = childOf(service, 'build');
    if (build?.value instanceof Map && (build.value.get('context')?.value ?? null) === null)
      build.value.set('context', { value: '.', origin: { ...build.origin, ...context } });
  }
}

export function childOf(parent: Located | undefined, step: string | number): Located | undefined {
  const { value } = parent ?? {};
  if (Array.isArray(value)) return value[Number(step)];
  return value instanceof Map ? value.get(String(step)) : undefined;
}

function without<Own extends Located | undefined>(own: Own, key: string): Own {
  return own?.value instanceof Map ? { ...own, value: new Map([...own.value].filter(([name]) => name !== key)) } : own;
}

/**
 * Merges `own` over `base`: by default, maps are merged and lists appended. Mounts with the same target are
 * deduplicated later, during conversion.
 */
function mergeValues(base: Located | undefined, own: Located, at: readonly string[]): Located {
  const path = at[0] === 'services' ? at.slice(2).join(' ') : '';
  if (base === undefined || replaces(own) || REPLACED.test(path)) return own;
  // A null overrides the base value only for variables, build arguments and labels. Elsewhere the base value is kept.
  if (own.value === null) return /^(environment|(deploy )?labels|build (args|labels)) /.test(path) ? own : base;
  // Converting a map to a list loses its tags, so they are applied first.
  const tagged = LISTED.test(path) && own.value instanceof Map ? [...own.value].filter(([, one]) => replaces(one)) : [];
  const [first, second] = [tagged.reduce<Located>((rest, [key]) => without(rest, key), base), own].map((one) => {
    if (NAMED_ITEMS.test(path)) return toMap(one, path);
    return LISTED.test(path) ? toList(one) : one.value;
  });
  if (Array.isArray(first) && Array.isArray(second)) {
    const known = new Set(APPENDED.test(path) ? [] : first.map(({ value }) => value));
    return { ...own, value: [...first, ...second.filter(({ value }) => !known.has(value))] };
  }
  if (!(first instanceof Map && second instanceof Map)) return own;
  const merged = [...second].map(([key, child]) => [key, mergeValues(first.get(key), child, [...at, key])] as const);
  return { ...own, origin: at.length < 3 ? base.origin : own.origin, value: new Map([...first, ...merged]) };
}

function replaces({ tag }: Located): boolean {
  return tag === '!reset' || tag === '!override';
}

function toMap(own: Located, path: string): Located['value'] {
  const { value } = own;
  if (path === 'build' && typeof value === 'string') return new Map([['context', own]]);
  if (!Array.isArray(value) || value.some((item) => typeof item.value === 'object')) return value;
  return new Map(
    value.map(({ origin, value: item }) => {
      const [name = '', ...rest] = String(item).split('=');
      const started = new Map([
        ['condition', { origin, value: 'service_started' }],
        ['required', { origin, value: true }],
      ]);
      const assigned = rest.length === 0 ? null : rest.join('=');
      return [name, { origin, value: path === 'depends_on' ? started : assigned }];
    }),
  );
}

function toList(own: Located): Located[] {
  const { value } = own;
  if (value instanceof Map)
    return [...value].flatMap(([key, child]) =>
      toList(child).map((item) => ({ ...item, value: `${key}=${String(item.value)}` })),
    );
  if (Array.isArray(value)) return value;
  return value === null ? [] : [own];
}
