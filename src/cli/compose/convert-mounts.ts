/** Converts a service's volumes, configs and secrets to volumes and `files`. Pure. */
import { isAbsolute, posix, resolve } from 'node:path';
import { isRejection } from '../../base/rejection.js';
import { directoryPrefix, type FileEntry } from '../config-files/local-files.js';
import type { ComposeService, Json } from './compose-schema.js';
import type { Diagnostics, Project, ServiceContext } from './project.js';

type Mount = NonNullable<ComposeService['volumes']>[number];

const DEFAULT_VOLUME_BYTES = 2 ** 30;
/** Omits the name, because `environment: $NAME` is a common mistake that puts the value in its place. */
const UNSET_VARIABLE = 'the variable that "environment" names is not set: export it, or set it in .env';

export function convertMounts(context: ServiceContext): { readonly volumes: readonly Json[]; readonly files: Json } {
  const { origins, project, service } = context;
  const { configs = [], secrets = [], volumes: mounts = [] } = service.keys;
  const volumes = new Map<unknown, Json>();
  const files = new Map<string, Json>();
  const addFiles = (entries: readonly FileEntry[] | undefined, report: Diagnostics, mode?: string) => {
    for (const [path, file] of entries ?? []) {
      files.set(path, { mode, ...file });
      origins.set(`files.${path}`, report.path);
    }
  };
  // A mount hides what an enclosing one has at its path.
  for (const [i, written] of [...mounts.entries()].sort(([, a], [, b]) => (a.target < b.target ? -1 : 1))) {
    const mount = { ...written, target: posix.resolve(written.target) };
    const report = context.report.at('volumes', i);
    warnOfIgnoredOptions(mount, report);
    for (const path of files.keys()) if (isWithin(path, mount.target)) files.delete(path);
    if (mount.type === 'bind' && mount.source === '') report.fail('the bind mount has no source: set "source"');
    else if (mount.type === 'tmpfs' || mount.source === '')
      report.warn(`ignored: data in ${mount.target} is on the container's file system, and is lost at each restart`);
    else if (mount.type === 'bind' && isLocal(mount.source, project))
      addFiles(copyBind(mount, project, report), report);
    else
      for (const volume of (mount.type === 'bind' ? hostVolume : namedVolume)(mount, context, report) ?? [])
        volumes.set(volume.containerPath, volume);
  }
  for (const [key, references] of Object.entries({ configs, secrets }))
    for (const [i, { gid, mode, source, target = source, uid }] of references.entries()) {
      const report = context.report.at(key, i);
      if ((uid ?? gid) !== undefined) report.warn("uid and gid are ignored: the file belongs to the container's user");
      const entries = (key === 'configs' ? configEntries : secretEntries)(source, target, context, report);
      addFiles(
        entries?.map(([path, file]) => [path, { ...file, ...(mode !== '0444' && { mode }) }]),
        report,
        mode,
      );
    }
  return { volumes: [...volumes.values()], files: Object.fromEntries(files) };
}

function warnOfIgnoredOptions({ bind, volume }: Mount, { warn }: Diagnostics): void {
  if (volume?.nocopy)
    warn('"nocopy" is ignored: an empty local volume receives the files that the image has at its path');
  if (bind?.propagation && !bind.propagation.endsWith('slave'))
    warn(
      `the propagation "${bind.propagation}" is ignored: mounts propagate only from the agent to the container, as with rslave`,
    );
}

function isWithin(path: string, parent: string): boolean {
  return path === parent || path.startsWith(directoryPrefix(parent));
}

function isLocal(source: string, { options: { directory, isPiped } }: Project): boolean {
  return !isAbsolute(source) || (isPiped && directory !== '/' && isWithin(source, directory));
}

function copyBind({ read_only, source, target }: Mount, project: Project, report: Diagnostics) {
  const remedy = 'Use a named volume for data, or an absolute path of the agent';
  if (source.startsWith('~')) return report.fail(`your home directory is not on the agents. ${remedy}`);
  const entries = copyFiles(source, target, project, (why) => report.fail(`${why}. ${remedy}`));
  if (entries !== undefined && !read_only)
    report.warn(
      `the service gets a read-only copy of ${source}. Add :ro to confirm that, or use a named volume for data`,
    );
  return entries;
}

function copyFiles(source: string, target: string, { options, secrets }: Project, fail: Diagnostics['fail']) {
  const { directory, envFiles = ['.env'], files } = options;
  const path = resolve(directory, source);
  const entries = files.entries(target, path);
  if (isRejection(entries)) return fail(`cannot copy ${source}: ${entries.message}`);
  const copied = new Set(entries.map(([own]) => resolve(path, posix.relative(target, own))));
  for (const [name, { environment, file }] of secrets)
    if ([file ?? [], environment ? envFiles : []].flat().some((one) => copied.has(resolve(directory, one))))
      return fail(`copying ${source} would store the secret ${name} unencrypted: move the secret's file elsewhere`);
  return entries;
}

function hostVolume({ read_only, source, target }: Mount, { project }: ServiceContext, report: Diagnostics): Json[] {
  if (source.endsWith('/docker.sock')) report.warn("a Docker Engine does not see the project's containers");
  else if (!read_only || project.options.isPiped)
    report.warn(
      `${source} is a path on whichever agent runs the service. For data, use a named volume or deploy.placement`,
    );
  return [{ containerPath: target, hostPath: posix.resolve(source), mode: read_only ? 'RO' : 'RW' }];
}

function dockerVolumeName(key: string, { composeName, volumes }: Project): string {
  const { external, name } = volumes.get(key) ?? {};
  if (typeof external === 'object') return external.name;
  return name || (external ? key : `${composeName}_${key}`);
}

function namedVolume(
  mount: Mount,
  { project, root, service }: ServiceContext,
  report: Diagnostics,
): Json[] | undefined {
  const { read_only, source, target } = mount;
  const volume = project.volumes.get(source);
  if (volume === undefined)
    return report.fail(`the volume ${source} is not defined: add it to the top-level "volumes"`);
  if (service.kind === 'job')
    return report.fail(
      'a service that runs to completion cannot have a named volume: mount an absolute path of the agent',
    );
  const { driver = 'local', driver_opts = {}, external } = volume;
  const name = dockerVolumeName(source, project);
  const common = { containerPath: target, mode: read_only ? 'RO' : 'RW' };
  if (driver !== 'local') {
    const options = Object.entries({ ...driver_opts, driver }).map(([key, value]) => [`dvdi/${key}`, value]);
    return [{ ...common, external: { name, provider: 'dvdi', options: Object.fromEntries(options) } }];
  }
  const definition = root.at('volumes', source);
  if (external)
    definition
      .at('external')
      .fail('a volume of Docker cannot be used: remove this key, and copy the data with "mesoctl volume import"');
  if (Object.keys(driver_opts).length > 0)
    definition
      .at('driver_opts')
      .fail('not supported for local volumes: mount the file system on the agents, and use its absolute path');
  const first = project.services.find(
    ({ keys, kind }) => kind === 'app' && keys.volumes?.some((one) => one.source === source),
  );
  if (first !== service)
    report.fail(
      `service ${first?.name} also uses the volume ${source}, but may run on another agent: use a volume for each service, or a "driver" for shared storage`,
    );
  const twin = [...project.volumes.keys()].find((key) => dockerVolumeName(key, project) === name);
  if (twin !== source)
    definition.fail(`the volume ${twin} is also named ${name}, but the two would not share data: use one of them`);
  const size = Math.ceil((volume['x-mesoctl']?.size ?? DEFAULT_VOLUME_BYTES) / 2 ** 20);
  return [
    { containerPath: source, mode: 'RW', persistent: { size } },
    { ...common, hostPath: source },
  ];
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
  const { environment, file, content = project.variables.get(environment ?? '') } = config;
  const { fail } = root.at('configs', source);
  const path = posix.resolve('/', target);
  if (file !== undefined) return copyFiles(file, path, project, (why) => fail(`${why}. Correct "file"`));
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
  return [[posix.resolve('/run/secrets', target), { secret: external ? name : `${project.name}/${source}` }]];
}

/** Reads the value of the top-level secret `key`, which is not external. */
export function readSecretValue(key: string, project: Project, { fail }: Diagnostics): Uint8Array | undefined {
  const { environment, file } = project.secrets.get(key) ?? {};
  if (file !== undefined) {
    const value = project.options.files.secret(resolve(project.options.directory, file));
    return isRejection(value)
      ? fail(`cannot read ${file}: ${value.message}. Create the file, or correct "file"`)
      : value;
  }
  if (environment === undefined) return fail('the secret has no value: set "file", "environment" or "external"');
  const value = project.variables.get(environment);
  return value === undefined ? fail(UNSET_VARIABLE) : new TextEncoder().encode(value);
}
