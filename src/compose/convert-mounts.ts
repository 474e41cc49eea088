/** Converts the volumes, configs and secrets of services to the project's volumes, their mounts and `files`. */
import { createHash } from 'node:crypto';
import { isAbsolute, join, posix, resolve } from 'node:path';
import { isRejection } from '../base/rejection.js';
import { valueAt } from '../services/formats/native/draft-builder.js';
import { SIZE } from '../services/formats/native/units.js';
import { printTmpfs } from '../services/formats/native/volumes.js';
import type { FileEntry, FileSpec } from '../services/spec/common-spec.js';
import { ANONYMOUS_VOLUME_PREFIX, isGitPlaceholder, LOCAL_VOLUME_PREFIX } from '../services/spec/project-spec.js';
import { directoryPrefix } from '../services/spec/secrets/file-map.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { withoutEmpty } from '../services/spec/warnings.js';
import { parseTmpfs } from '../wire/container-settings.js';
import { type ComposeService, EXTENSION_KEY, type Json } from './compose-schema.js';
import { instancesOf, isSpread } from './convert-deploy.js';
import type { Diagnostics } from './diagnostics.js';
import { expandHome, isLocallyWithin, isWindowsAbsolute, relativeWithSlashes, resolveLocal } from './local-paths.js';
import type { Project, Service, ServiceContext } from './project.js';

type Mount = NonNullable<ComposeService['volumes']>[number] & {
  readonly report: Diagnostics;
  /** The absolute path of the source, if it is on the user's machine. */
  readonly local: string | undefined;
  /** True if local directories and anonymous volumes do not become volumes. `#statelessRemedy` has the reasons. */
  readonly isStateless: boolean;
};

const DEFAULT_VOLUME_SIZE = '1G';
const MAX_VOLUME_NAME_LENGTH = 63;
/**
 * Matches a path with a file extension, to guess whether a missing mount source is a file. A missing data directory is
 * normal, but a missing file usually means that a setup step was skipped.
 */
const FILE_NAME = /[^/]\.[a-z]{2,5}$/;
/** Omits the name, because `environment: $NAME` is a common mistake that puts the value in its place. */
const UNSET_VARIABLE = 'the variable that "environment" names is not set: export it, or set it in .env';
const BIND_REMEDY = 'Use a named volume for data, or an absolute path of the agent';

/**
 * Converts the mounts of one project. A local directory that any service mounts as writable becomes a volume, shared by
 * the services that mount it and can have volumes.
 */
export class MountConverter {
  /** The project's volumes by name. `source` identifies the data, and `report` is where it is declared. */
  readonly volumes = new Map<string, { readonly keys: Json; readonly source: string; readonly report: Diagnostics }>();
  /** The keys of the volumes that have a `name`, by that name. Undefined if 0.2.0 cannot have created the volume. */
  readonly volumeKeys = new Map<string, string | undefined>();
  /** The other names that 0.3.0 may have given the volume of a local directory, depending on the client's system. */
  readonly formerNames = new Map<string, readonly string[]>();
  /** Whether the volume of a local directory gets files from that directory, which can hide its data. */
  hasFilesInVolumes = false;
  /** The converted mounts that can hold data, as `SERVICE:PATH`, by their source in the file. */
  readonly #labels = new Map<string, readonly string[]>();
  readonly #project: Project;
  readonly #mounts: ReadonlyMap<Service, readonly Mount[]>;
  /** The mounts of local directories, including those that do not exist. */
  readonly #directories: readonly Mount[];

  constructor(project: Project, root: Diagnostics) {
    this.#project = project;
    this.#mounts = new Map(project.services.map((service) => [service, readMounts(service, project, root)]));
    this.#directories = [...this.#mounts.values()]
      .flat()
      .filter(({ isStateless, local }) => !isStateless && local && project.options.files.typeOf(local) !== 'file');
  }

  convert(context: ServiceContext): { readonly volumes: Json; readonly files: Json } {
    const { origins, service } = context;
    const { configs = [], secrets = [], tmpfs = [] } = service.keys;
    const volumes = new Map(Object.entries<unknown>(printTmpfs(Object.fromEntries(tmpfs)) ?? {}));
    const files = new Map<string, Json>();
    const addFiles = (entries: readonly FileEntry[] | undefined, report: Diagnostics, access?: FileSpec) => {
      for (const [path, file] of entries ?? []) {
        files.set(path, { ...file, ...access });
        origins.set(`files.${path}`, report.path);
      }
    };
    const own = this.#mounts.get(service) ?? [];
    const byTarget = new Map([...own.flatMap((one) => this.#innerMounts(one)), ...own].map((one) => [one.target, one]));
    // A nested mount hides the files that an enclosing mount has below its path.
    for (const [target, mount] of [...byTarget].sort(([a], [b]) => (a < b ? -1 : 1))) {
      for (const path of files.keys()) if (isWithin(path, target)) files.delete(path);
      const volume = this.#volumeOf(mount, context);
      if (volume !== undefined)
        volumes.set(target, withoutEmpty({ ...volume, read_only: mount.read_only || undefined }));
      // A volume is backed up unless all its mounts are excluded, even the read-only ones.
      if (volume !== undefined && (!mount.read_only || this.volumes.has(String(volume.name))))
        this.#labels.set(mount.source, [...(this.#labels.get(mount.source) ?? []), `${service.key}:${target}`]);
      const entries = mount.local === undefined ? undefined : this.#localEntries(mount, mount.local);
      addFiles(entries, mount.report);
      if (entries && mount.local) warnOfPrivateFiles(entries, mount.local, target, context, mount.report);
      if (volume !== undefined && entries?.length) this.hasFilesInVolumes = true;
      origins.set(`volumes.${target}`, mount.report.path);
    }
    for (const [key, references] of Object.entries({ configs, secrets }))
      for (const [i, { source, target = source, ...given }] of references.entries()) {
        const report = context.report.at(key, i);
        const entries = (key === 'configs' ? configEntries : secretEntries)(source, target, context, report);
        addFiles(entries, report, convertAccess(given, this.#project, report));
        const local = key === 'configs' && given.mode === undefined && pathOf(key, source, this.#project);
        if (entries && local) warnOfPrivateFiles(entries, local, posix.resolve('/', target), context, report);
      }
    return { volumes: Object.fromEntries(volumes), files: Object.fromEntries(files) };
  }

  /** Translates a source as the file writes it to its mounts as `SERVICE:PATH`, unless it is a volume's name. */
  labelsOf(source: string): readonly string[] {
    return (this.volumes.has(source) ? undefined : this.#labels.get(source)) ?? [source];
  }

  get #statelessRemedy(): string {
    return this.#project.options.hasEarlierRules
      ? 'the rules of 0.2.0 create no volume for it, so use a named volume'
      : 'a service that is global, autoscaled or has canaries has no volumes, so mount an absolute path of the agent';
  }

  #isVolume({ isStateless, local: path }: Mount): boolean {
    if (isStateless || path === undefined || this.#project.options.files.typeOf(path) === 'file') return false;
    return this.#directories.some(({ local = '', read_only }) => !read_only && isLocallyWithin(path, local));
  }

  /** Returns extra mounts for the subdirectories of a mounted directory that have become separate volumes. */
  #innerMounts({ isStateless, local: parent, read_only, report, target }: Mount): readonly Mount[] {
    if (isStateless || parent === undefined) return [];
    return this.#directories
      .filter((inner) => isLocallyWithin(inner.local ?? '', parent) && this.#isVolume(inner))
      .map((inner) => ({
        ...inner,
        read_only,
        report,
        target: posix.join(target, relativeWithSlashes(parent, inner.local ?? '')),
      }));
  }

  #volumeOf(mount: Mount, context: ServiceContext): Json | undefined {
    const { bind, local, report, source, target, tmpfs, type } = mount;
    const { key, kind } = context.service;
    if (bind?.propagation && !bind.propagation.endsWith('slave'))
      report.note(
        `the propagation "${bind.propagation}" is ignored: mounts propagate only from the agent to the container, as with rslave`,
      );
    if (type === 'tmpfs')
      return printTmpfs({ [target]: { sizeBytes: tmpfs?.size, mode: tmpfs?.mode } })?.[target] as Json;
    if (type === 'volume' && source !== '') return this.#namedVolume(mount, context);
    if (type === 'volume') {
      if (mount.isStateless)
        return report.warn(`the data in ${target} is lost at each restart: ${this.#statelessRemedy}`);
      const name = toVolumeName(ANONYMOUS_VOLUME_PREFIX, key + target);
      return this.#declare(name, key + target, { per_instance: kind === 'app' || undefined }, context, report);
    }
    if (source === '') return report.fail('the bind mount has no source: set "source"');
    if (isWindowsAbsolute(source) && !isAbsolute(source))
      return report.fail(`${source} is a Windows path, which this machine does not have: use a relative path`);
    if (local === undefined) return hostVolume(source, mount, context);
    if (!this.#isVolume(mount)) return undefined;
    const first = this.#directories.find((one) => one.local === local)?.source ?? source;
    const inHome = first.startsWith('~') ? `home${first.slice(1)}` : undefined;
    const path = inHome?.replaceAll('\\', '/') ?? relativeWithSlashes(this.#project.options.directory, local);
    const nameOf = (one: string) => toVolumeName(LOCAL_VOLUME_PREFIX, one.replaceAll('../', 'up/') || 'project');
    const name = nameOf(path);
    // Windows had its own separator in the path, and other systems took a backslash for part of a name.
    const former = inHome === undefined ? [path.replaceAll('/', '\\')] : [inHome];
    if (first.includes('\\')) former.push(inHome ?? posix.normalize(first));
    const others = former.map(nameOf).filter((one) => one !== name);
    if (others.length > 0) this.formerNames.set(name, others);
    report.note(
      `${source} is the volume ${name} on an agent, in which your local files are read-only. If nothing writes there, add :ro`,
    );
    return this.#declare(name, local, { fill: false }, context, report);
  }

  #localEntries(mount: Mount, local: string): readonly FileEntry[] | undefined {
    const { bind, read_only, report, source, target } = mount;
    const type = this.#project.options.files.typeOf(local);
    const isVolume = this.#isVolume(mount);
    if (type === undefined && bind?.create_host_path === false)
      return report.fail(`${source} does not exist: create it, or correct the path`);
    if (type !== 'file' && !isVolume && !read_only)
      report[type === undefined ? 'fail' : 'warn'](
        `the service cannot write to ${source}: ${this.#statelessRemedy}, or add :ro`,
      );
    else if (type === undefined && (!isVolume || FILE_NAME.test(source)))
      report.warn(`${source} does not exist, so the service gets an empty directory, as under Docker. Create it first`);
    const writable = type === 'file' && !read_only && !this.#project.options.hasEarlierRules;
    if (type === 'file' && !read_only)
      report.note(
        `the service gets ${writable ? `its own copy of ${source}, which each restart resets` : `a read-only copy of ${source}`}. If it keeps data in the file, mount its directory`,
      );
    const entries =
      type &&
      copyFiles(local, target, this.#project, (why) => report.fail(`cannot copy ${source}: ${why}. ${BIND_REMEDY}`));
    if (isVolume) return entries?.filter(([path]) => !isGitPlaceholder(path));
    if (writable) return entries?.map(([path, file]) => [path, { ...file, writable }]);
    return type === 'file' ? entries : [[target, { directory: true }], ...(entries ?? [])];
  }

  #namedVolume(mount: Mount, context: ServiceContext): Json | undefined {
    const { report, source } = mount;
    const { composeName, volumes } = this.#project;
    const volume = volumes.get(source);
    if (volume === undefined)
      return report.fail(`the volume ${source} is not defined: add it to the top-level "volumes"`);
    const { driver_opts = {}, external, name: given } = volume;
    const { driver = volume.driver || 'local', size, ...keys } = volume[EXTENSION_KEY] ?? {};
    const implied = `${composeName}_${source}`;
    const name = typeof external === 'object' ? external.name : given || (external ? source : implied);
    const definition = context.root.at('volumes', source);
    if (keys.class !== undefined && (driver !== 'local' || Object.values(driver_opts).some(Boolean)))
      return definition
        .at(EXTENSION_KEY, 'class')
        .fail('the class provides the storage of this volume: remove "driver" and "driver_opts", or this key');
    if (driver !== 'local') {
      if (context.service.kind === 'app')
        return { driver, name, options: driver_opts, ...(keys.protect !== undefined && { protect: keys.protect }) };
      return report.fail(
        "a service that runs to completion cannot mount a driver's volume: use a volume without a driver",
      );
    }
    const { device = '', o = '' } = driver_opts;
    if (/(^|,)r?bind(,|$)/.test(o) && device.startsWith('/')) return hostVolume(device, mount, context);
    if (driver_opts.type === 'tmpfs' && !external) return this.#tmpfsVolume(mount, o, definition.at('driver_opts'));
    if (external)
      definition
        .at('external')
        .fail(
          'the agents have no volumes of Docker. Name the volume driver that has it, as in x-mesoctl: {driver: NAME}. Or remove this key for a new volume, which "mesoctl volume import" can fill',
        );
    if (Object.values(driver_opts).some(Boolean))
      definition
        .at('driver_opts')
        .fail('not supported for local volumes: mount the file system on the agents, and use its absolute path');
    const own = {
      size: size && SIZE.format(Math.ceil(size / 2 ** 20)),
      fill: mount.volume?.nocopy ? false : undefined,
      ...keys,
    };
    if (name !== implied) this.volumeKeys.set(name, 'per_instance' in keys ? undefined : source);
    return this.#declare(name === implied ? source : name, name, own, context, definition);
  }

  /** Converts a named volume in memory. Unlike a tmpfs mount, Docker mounts it without `noexec`. */
  #tmpfsVolume({ source, target }: Mount, options: string, report: Diagnostics): Json | undefined {
    if ([...this.#mounts.values()].flat().filter((one) => one.source === source).length > 1)
      return report.fail('a tmpfs cannot be shared: remove this key for a volume on disk, or give each mount its own');
    const [, tmpfs] = parseTmpfs(`${target}:exec,${options}`) ?? [];
    if (tmpfs === undefined)
      return report.fail(
        `cannot mount a tmpfs with the options "${options}" at ${target}: use only size (in bytes, k, m or g), mode, uid, gid and noexec`,
      );
    report.note(`each instance gets its own empty tmpfs at ${target}`);
    // Without a mode, the mount would take that of the image's directory but not its owner.
    const mode = tmpfs.mode ?? '1777';
    return printTmpfs({ [target]: { ...tmpfs, mode } })?.[target] as Json;
  }

  #declare(name: string, source: string, given: Json, { service }: ServiceContext, report: Diagnostics): Json {
    const before = this.volumes.get(name);
    if (before !== undefined && before.source !== source)
      report.fail(`${before.source} also becomes the volume ${name}: rename one of them`);
    const isScattered = isSpread(service);
    if (isScattered)
      report.note(`each instance of ${service.name} gets its own volume, because they run on several agents`);
    const keys: Json = withoutEmpty({
      size: DEFAULT_VOLUME_SIZE,
      per_instance: isScattered || undefined,
      ...before?.keys,
      ...withoutEmpty(given),
    });
    // A per-instance volume is always initialized with the image's files, so it takes no `fill`.
    this.volumes.set(name, {
      keys: keys.per_instance ? withoutEmpty({ ...keys, fill: undefined }) : keys,
      source,
      report,
    });
    return { name };
  }
}

function readMounts(service: Service, project: Project, root: Diagnostics): readonly Mount[] {
  const { keys, name } = service;
  const isStateless =
    project.options.hasEarlierRules ||
    instancesOf(service) === 'all' ||
    Boolean(valueAt(keys[EXTENSION_KEY], ['rollout', 'canary']) || valueAt(keys[EXTENSION_KEY], ['instances', 'max']));
  const { directory, isPiped } = project.options;
  const mounts = (keys.volumes ?? []).map((written, i): Mount => {
    const { source, target, type } = written;
    const report = root.at('services', name, 'volumes', i);
    const isLocal = !source.startsWith('/') || (isPiped && directory !== '/' && isWithin(source, directory));
    const local = type === 'bind' && source !== '' && isLocal ? locate(source, report.path, project) : undefined;
    return { ...written, target: posix.resolve(target), report, local, isStateless };
  });
  return [...new Map(mounts.map((mount) => [mount.target, mount])).values()];
}

/** Resolves a local path that the Compose files have at `at`. */
function locate(written: string, at: FieldPath, { options: { environment, files }, originOf }: Project): string {
  return resolveLocal(files, originOf(at).directory, expandHome(files, written, environment));
}

function toVolumeName(prefix: string, path: string): string {
  const name = prefix + path.replace(/[^\w.-]+/g, '-').replace(/-$/, '');
  if (name.length <= MAX_VOLUME_NAME_LENGTH) return name;
  const suffix = `-${createHash('sha256').update(path).digest('hex').slice(0, 8)}`;
  return name.slice(0, MAX_VOLUME_NAME_LENGTH - suffix.length) + suffix;
}

function isWithin(path: string, parent: string): boolean {
  return path === parent || path.startsWith(directoryPrefix(parent));
}

function hostVolume(path: string, { read_only, report }: Mount, { project, service }: ServiceContext): Json {
  const { directory, isPiped } = project.options;
  const isPlaced = (service.keys.deploy?.placement?.constraints ?? service.keys[EXTENSION_KEY]?.where) !== undefined;
  if (path.endsWith('/docker.sock')) report.warn("a Docker Engine does not see the project's containers");
  else if (!isPlaced && directory !== '/' && isWithin(path, directory))
    report.warn(
      `${path} is absolute, so it is a path on whichever agent runs the service. To use your local files, mount ./${posix.relative(directory, path)}`,
    );
  else if (!isPlaced && (!read_only || isPiped))
    report.warn(
      `${path} is a path on whichever agent runs the service. For data, use a named volume or deploy.placement`,
    );
  return { host: posix.resolve(path) };
}

/** Returns the absolute path of the `file` of a top-level config or secret. */
function pathOf(section: 'configs' | 'secrets', key: string, project: Project): string | undefined {
  const file = project[section].get(key)?.file;
  return file && locate(file, [section, key, 'file'], project);
}

function copyFiles(path: string, target: string, project: Project, fail: Diagnostics['fail']) {
  const entries = project.options.files.readEntries(target, path);
  if (isRejection(entries)) return fail(entries.message);
  // The file systems of Windows and macOS ignore case.
  const copied = new Set(entries.map(([own]) => resolve(path, posix.relative(target, own)).toLowerCase()));
  for (const [key, { environment }] of project.secrets) {
    const envFiles = project.options.envFiles.flat().map((file) => resolve(file.directory, file.path));
    const included = join(project.originOf(['secrets', key]).directory, '.env');
    if (
      [pathOf('secrets', key, project), ...(environment ? [...envFiles, included] : [])].some(
        (one) => one && copied.has(one.toLowerCase()),
      )
    )
      return fail(`that would store the secret ${key} unencrypted, so move the secret's file elsewhere`);
  }
  return entries;
}

/** Converts the `uid`, `gid` and `mode` of a service's config or secret. */
function convertAccess(
  { mode, ...ids }: { readonly [Key in 'gid' | 'mode' | 'uid']?: string | undefined },
  { options }: Project,
  report: Diagnostics,
): FileSpec {
  const idOf = (key: 'gid' | 'uid') => {
    if (!ids[key]) return undefined;
    if (/^\d+$/.test(ids[key]) && !options.hasEarlierRules) return Number(ids[key]);
    const why = options.hasEarlierRules ? 'the rules of 0.2.0 apply' : 'it is not a numeric id';
    return report.at(key).warn(`ignored, because ${why}: the file belongs to the container's user`);
  };
  return withoutEmpty({ mode, uid: idOf('uid'), gid: idOf('gid') });
}

/** A copy is readable by all, because a container that drops root could not read it otherwise. */
function warnOfPrivateFiles(
  entries: readonly FileEntry[],
  local: string,
  target: string,
  { project, service }: ServiceContext,
  { warn }: Diagnostics,
): void {
  const isPrivate = (path: string) =>
    /[0-3]$/.test(project.options.files.modeOf(resolve(local, posix.relative(target, path))) ?? '');
  const hasMode = (path: string) => valueAt(service.keys[EXTENSION_KEY], ['files', path, 'mode']) !== undefined;
  const [path] = entries.find(([own, { directory }]) => !directory && !hasMode(own) && isPrivate(own)) ?? [];
  if (path !== undefined)
    warn(
      `${path} is private on this machine, but every user in the container can read it. Set its uid, gid and mode, as in x-mesoctl: {files: {${path}: {uid: 999, gid: 999, mode: "0600"}}}`,
    );
}

function configEntries(
  source: string,
  target: string,
  { project, root }: ServiceContext,
  report: Diagnostics,
): readonly FileEntry[] | undefined {
  const config = project.configs.get(source);
  if (config === undefined)
    return report.fail(`the config ${source} is not defined: add it to the top-level "configs"`);
  const { variables } = project.originOf(['configs', source]);
  const { environment, content = variables.get(environment ?? '') } = config;
  const { fail } = root.at('configs', source);
  const [path, file] = [posix.resolve('/', target), pathOf('configs', source, project)];
  if (file) return copyFiles(file, path, project, (why) => fail(`cannot copy ${config.file}: ${why}. Correct "file"`));
  if (content !== undefined) return [[path, { content: report.limit(content) }]];
  return fail(environment ? UNSET_VARIABLE : 'the config has no data: set "file", "content" or "environment"');
}

function secretEntries(
  source: string,
  target: string,
  { project }: ServiceContext,
  report: Diagnostics,
): readonly FileEntry[] | undefined {
  const secret = project.secrets.get(source);
  if (secret === undefined)
    return report.fail(`the secret ${source} is not defined: add it to the top-level "secrets"`);
  const { external, name = typeof external === 'object' ? external.name : source } = secret;
  const file = pathOf('secrets', source, project);
  const mode = (file && !project.options.hasEarlierRules && project.options.files.modeOf(file)) || '0444';
  return [[posix.resolve('/run/secrets', target), { secret: external ? name : `${project.name}/${source}`, mode }]];
}

/** Reads the value of the top-level secret `key`, which is not external. */
export function readSecretValue(key: string, project: Project, { fail }: Diagnostics): Uint8Array | undefined {
  const { environment, file } = project.secrets.get(key) ?? {};
  const path = pathOf('secrets', key, project);
  if (path) {
    const value = project.options.files.readSecret(path);
    return isRejection(value)
      ? fail(`cannot read ${file}: ${value.message}. Create the file, or correct "file"`)
      : value;
  }
  if (environment === undefined) return fail('the secret has no value: set "file", "environment" or "external"');
  const value = project.originOf(['secrets', key]).variables.get(environment);
  return value === undefined ? fail(UNSET_VARIABLE) : new TextEncoder().encode(value);
}
