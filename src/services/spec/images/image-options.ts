/** The options of `docker run` that have a key in files. They are stored as `docker.parameters`, which Marathon's clients preserve. Pure. */

import { groupBy } from '../../../base/group-by.js';
import { isHostname } from '../../../base/text/hostname.js';
import {
  formatTmpfs,
  isContainerSetting,
  isTmpfsPath,
  namespaceOfSysctl,
  parseTmpfs,
  splitParameter,
  TMPFS_PATH_MESSAGE,
  type Tmpfs,
  UNCONFINED_SYSCTL_MESSAGE,
} from '../../../wire/container-settings.js';
import { parseDockerCapability } from '../../../wire/docker-capabilities.js';
import type { Parameter } from '../../../wire/gen/mesos.js';
import { INDEX_PLACEHOLDER, MAX_MEMBERS } from '../members.js';
import type { FieldError } from '../spec-errors.js';

/**
 * Options for running an image. An empty string or a size of 0 restores the default, except that an empty `entrypoint`
 * clears the image's ENTRYPOINT, as in Docker.
 */
export interface ImageOptions {
  readonly entrypoint?: string | undefined;
  readonly workdir?: string | undefined;
  readonly stop_signal?: string | undefined;
  /** Size of /dev/shm, in MB. */
  readonly shm_size?: number | undefined;
  /** The container's host name. May contain `INSTANCE_PLACEHOLDER`. */
  readonly hostname?: string | undefined;
  /** Resource limits by name, such as `nofile`. One number sets both limits, and -1 means unlimited. */
  readonly ulimits?: Readonly<Record<string, number | { readonly soft: number; readonly hard: number }>> | undefined;
  readonly cap_add?: readonly string[] | undefined;
  readonly cap_drop?: readonly string[] | undefined;
  readonly init?: boolean | undefined;
  /** Additional groups of the user, by name or number. */
  readonly groups?: readonly string[] | undefined;
  /** Extra /etc/hosts entries: the address or addresses of each host name. */
  readonly hosts?: Readonly<Record<string, string | readonly string[]>> | undefined;
  readonly dns?: Partial<Readonly<Record<keyof typeof DNS_KEYS, readonly string[] | undefined>>> | undefined;
  readonly sysctls?: Readonly<Record<string, string>> | undefined;
  readonly read_only?: boolean | undefined;
  /** In-memory file systems by path. A document has them in `volumes`. */
  readonly tmpfs?: Readonly<Record<string, Tmpfs>> | undefined;
}

export const NO_IMAGE_MESSAGE = 'applies only to an image, but no image is set';

/** In a host name, this stands for the first characters of the id of the instance or run. */
export const INSTANCE_PLACEHOLDER = '{instance}';
export const SHORT_ID_LENGTH = 8;

/** Converts an option to Docker parameters and back. Values whose order has no effect are sorted, so that reordering a file restarts nothing. */
interface Codec<Value> {
  readonly keys: readonly string[];
  write(value: Value): readonly Parameter[];
  /** Converts the option's parameters back to its value. `own` is never empty. */
  read(own: readonly Parameter[]): Value;
}

function codec<Value>(
  key: string,
  write: (value: Value) => readonly string[],
  read: (values: readonly string[], first: string) => Value,
): Codec<Value> {
  return {
    keys: [key],
    write: (given) => write(given).map((value) => ({ key, value })),
    read: (own) => read(valuesOf(own, key), own[0]?.value ?? ''),
  };
}

function valuesOf(parameters: readonly Parameter[], key: string): readonly string[] {
  return parameters.flatMap((one) => (one.key === key ? one.value : []));
}

const same = <Value>(value: Value) => value;
const textCodec = (key: string) =>
  codec<string>(
    key,
    (text) => (text ? [text] : []),
    (_, first) => first,
  );
const flagCodec = (key: string) =>
  codec<boolean>(
    key,
    (isOn) => (isOn ? ['true'] : []),
    (_, first) => first === 'true',
  );
const capabilitiesCodec = (key: string) =>
  codec<readonly string[]>(
    key,
    (names) => [...new Set(names.map((name) => name.trim().toUpperCase().replace(/^CAP_/, '')))].sort(),
    same,
  );
const sortedEntries = <Value>(map: Readonly<Record<string, Value>>) =>
  Object.entries(map).sort(([a], [b]) => (a < b ? -1 : 1));

const DNS_KEYS = { servers: 'dns', search: 'dns-search', options: 'dns-option' } as const;
const DNS_PARTS = Object.entries(DNS_KEYS) as [keyof typeof DNS_KEYS, string][];

const CODECS: { readonly [Key in keyof ImageOptions]-?: Codec<NonNullable<ImageOptions[Key]>> } = {
  entrypoint: codec(
    'entrypoint',
    (program) => [program],
    (_, first) => first,
  ),
  workdir: textCodec('workdir'),
  stop_signal: textCodec('stop-signal'),
  shm_size: codec(
    'shm-size',
    (size) => (size ? [`${Math.ceil(size)}m`] : []),
    (_, first) => Number.parseInt(first, 10),
  ),
  hostname: textCodec('hostname'),
  ulimits: codec(
    'ulimit',
    (ulimits) =>
      ulimitsOf({ ulimits })
        .map(({ hard, name, soft }) => `${name}=${soft}:${hard}`)
        .sort(),
    (values) =>
      Object.fromEntries(
        values
          .map((value) => value.split(/[=:]/))
          .map(([name, soft, hard]) => [name, { soft: Number(soft), hard: Number(hard) }]),
      ),
  ),
  cap_add: capabilitiesCodec('cap-add'),
  cap_drop: capabilitiesCodec('cap-drop'),
  init: flagCodec('init'),
  groups: codec('group-add', same, same),
  hosts: codec(
    'add-host',
    (hosts) => sortedEntries(hosts).flatMap(([name, addresses]) => [addresses].flat().map((one) => `${name}:${one}`)),
    (values) => {
      const byName = groupBy(
        values.map((value) => splitParameter(value, /:/)),
        ([name]) => name,
      );
      return Object.fromEntries(
        [...byName].map(([name, all]) => (all[0] && !all[1] ? all[0] : [name, all.map(([, address]) => address)])),
      );
    },
  ),
  dns: {
    keys: Object.values(DNS_KEYS),
    write: (dns) => DNS_PARTS.flatMap(([part, key]) => (dns[part] ?? []).map((value) => ({ key, value }))),
    read: (own) =>
      Object.fromEntries(DNS_PARTS.map(([part, key]) => [part, valuesOf(own, key)]).filter(([, all]) => all?.length)),
  },
  sysctls: codec(
    'sysctl',
    (sysctls) => sortedEntries(sysctls).map((entry) => entry.join('=')),
    (values) => Object.fromEntries(values.map((value) => splitParameter(value, /=/))),
  ),
  read_only: flagCodec('read-only'),
  tmpfs: codec(
    'tmpfs',
    (mounts) => sortedEntries(mounts).map((entry) => formatTmpfs(...entry)),
    (values) => Object.fromEntries(values.map((value) => parseTmpfs(value) ?? [value, {}])),
  ),
};

export const IMAGE_OPTION_KEYS = Object.keys(CODECS) as readonly (keyof ImageOptions)[];
const ULIMIT_NAMES =
  'core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack'.split(' ');
/** Maximum `shm_size`. A larger value was probably meant as bytes, which is Docker's unit. */
const MAX_SHM_MB = 4 * 1024 * 1024;
const MAX_SIGNAL = 64;
const SIGNAL_NAME =
  /^(SIG)?(ABRT|ALRM|BUS|CHLD|CONT|FPE|HUP|ILL|INT|IOT?|KILL|PIPE|POLL|PROF|PWR|QUIT|SEGV|STKFLT|STOP|SYS|TERM|TRAP|TSTP|TTIN|TTOU|URG|USR[12]|VTALRM|WINCH|XCPU|XFSZ|RTMIN(\+[12]?\d)?|RTMAX(-[12]?\d)?)$/i;

export function definedImageOptionKeys(options: ImageOptions): readonly (keyof ImageOptions)[] {
  return IMAGE_OPTION_KEYS.filter((key) => options[key] !== undefined);
}

/** Converts an option key to its Docker parameter and flag name. */
export function toDockerParameterName(key: string): string {
  return key.replace('_', '-');
}

/** Sets the options in a list of parameters. A parameter keeps its position, so setting the same value again restarts nothing. */
export function withImageOptions(parameters: readonly Parameter[], options: ImageOptions): readonly Parameter[] {
  return definedImageOptionKeys(options).reduce((list, option) => {
    const { keys, write } = CODECS[option] as Codec<unknown>;
    const at = list.findIndex(({ key }) => keys.includes(key));
    const others = list.filter(({ key }) => !keys.includes(key));
    const set = write(options[option]);
    return at < 0 ? others.concat(set) : others.slice(0, at).concat(set, others.slice(at));
  }, parameters);
}

function ulimitsOf({ ulimits = {} }: ImageOptions) {
  return Object.entries(ulimits).map(([name, limit]) => ({
    name,
    ...(typeof limit === 'number' ? { soft: limit, hard: limit } : limit),
  }));
}

export function* validateImageOptions(options: ImageOptions, hasImage: boolean): Iterable<FieldError> {
  const { hostname, shm_size = 0, stop_signal, workdir } = options;
  if (!hasImage) for (const key of definedImageOptionKeys(options)) yield { at: [key], why: NO_IMAGE_MESSAGE };
  if (workdir && !workdir.startsWith('/'))
    yield { at: ['workdir'], why: `${JSON.stringify(workdir)} is not an absolute path in the image` };
  if (stop_signal && !isSignal(stop_signal))
    yield { at: ['stop_signal'], why: `${JSON.stringify(stop_signal)} is not a signal: write SIGQUIT, QUIT or 3` };
  if (shm_size > MAX_SHM_MB)
    yield {
      at: ['shm_size'],
      why: 'must be at most 4 TB. A number without a unit is MB: write 256M or 1G',
      native: 'must be at most 4T',
    };
  const example = hostname?.replaceAll(INSTANCE_PLACEHOLDER, '0'.repeat(SHORT_ID_LENGTH));
  if (example && !isHostname(example.replaceAll(INDEX_PLACEHOLDER, String(MAX_MEMBERS))))
    yield { at: ['hostname'], why: `${JSON.stringify(hostname)} is not a host name: use letters, digits, "-" and "."` };
  yield* validateLimits(options);
  yield* validateContainerSettings(options);
}

const DNS_VALUES = { servers: 'an IP address', search: 'a domain', options: 'a resolver option such as ndots:2' };

function* validateContainerSettings({
  dns = {},
  hosts = {},
  sysctls = {},
  tmpfs = {},
}: ImageOptions): Iterable<FieldError> {
  const isInvalid = (options: ImageOptions) => !withImageOptions([], options).every(isContainerSetting);
  for (const [name, addresses] of Object.entries(hosts))
    if (name.includes(':') || isInvalid({ hosts: { [name]: addresses } }))
      yield { at: ['hosts', name], why: 'must map a host name to IP addresses, or to host-gateway' };
  for (const [part] of DNS_PARTS)
    for (const [i, value] of (dns[part] ?? []).entries())
      if (isInvalid({ dns: { [part]: [value] } }))
        yield { at: ['dns', part, i], why: `${JSON.stringify(value)} is not ${DNS_VALUES[part]}` };
  for (const [name, value] of Object.entries(sysctls)) {
    const at = ['sysctls', name];
    if (namespaceOfSysctl(name) === undefined) yield { at, why: UNCONFINED_SYSCTL_MESSAGE };
    else if (isInvalid({ sysctls: { [name]: value } })) yield { at, why: 'must be one line of text' };
  }
  for (const path of Object.keys(tmpfs)) if (!isTmpfsPath(path)) yield { at: ['tmpfs', path], why: TMPFS_PATH_MESSAGE };
}

function* validateLimits(options: ImageOptions): Iterable<FieldError> {
  for (const { hard, name, soft } of ulimitsOf(options)) {
    const at = ['ulimits', name];
    if (!ULIMIT_NAMES.includes(name)) yield { at, why: `unknown resource limit: use ${ULIMIT_NAMES.join(', ')}` };
    if (hard >= 0 && (soft < 0 || soft > hard)) yield { at, why: 'the soft limit must not exceed the hard limit' };
  }
  for (const key of ['cap_add', 'cap_drop'] as const)
    for (const [i, name] of (options[key] ?? []).entries())
      if (parseDockerCapability(name) === undefined)
        yield {
          at: [key, i],
          why: `${JSON.stringify(name)} is not a capability: write a name such as NET_ADMIN, or ALL`,
        };
}

function isSignal(text: string): boolean {
  return /^[1-9]\d?$/.test(text) ? Number(text) <= MAX_SIGNAL : SIGNAL_NAME.test(text);
}

/** Reads the options back from the parameters that `withImageOptions` wrote. */
export function imageOptionsOfParameters(parameters: readonly Parameter[]): ImageOptions {
  const entries = IMAGE_OPTION_KEYS.flatMap((option): [string, unknown][] => {
    const own = parametersOfOption(parameters, option);
    return own.length === 0 ? [] : [[option, CODECS[option].read(own)]];
  });
  return Object.fromEntries(entries);
}

export function parametersOfOption(parameters: readonly Parameter[], option: keyof ImageOptions): readonly Parameter[] {
  return parameters.filter(({ key }) => CODECS[option].keys.includes(key));
}
