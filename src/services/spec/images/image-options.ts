/** The options of `docker run` that have a key in files. They are stored as `docker.parameters`, which Marathon's clients preserve. Pure. */

import { isHostname } from '../../../base/text/hostname.js';
import { parseDockerCapability } from '../../../wire/docker-capabilities.js';
import type { Parameter } from '../../../wire/gen/mesos.js';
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
  readonly hostname?: string | undefined;
  /** Resource limits by name, such as `nofile`. One number sets both limits, and -1 means unlimited. */
  readonly ulimits?: Readonly<Record<string, number | { readonly soft: number; readonly hard: number }>> | undefined;
  readonly cap_add?: readonly string[] | undefined;
  readonly cap_drop?: readonly string[] | undefined;
  readonly init?: boolean | undefined;
  /** Additional groups of the user, by name or number. */
  readonly groups?: readonly string[] | undefined;
}

export const NO_IMAGE_MESSAGE = 'applies only to an image, but no image is set';

export const IMAGE_OPTION_KEYS = [
  'entrypoint',
  'workdir',
  'stop_signal',
  'shm_size',
  'hostname',
  'ulimits',
  'cap_add',
  'cap_drop',
  'init',
  'groups',
] as const;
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
    const key = parameterKeyOf(option);
    const at = list.findIndex((one) => one.key === key);
    const others = list.filter((one) => one.key !== key);
    const set = parameterValuesOf(option, options).map((value) => ({ key, value }));
    return at < 0 ? others.concat(set) : others.slice(0, at).concat(set, others.slice(at));
  }, parameters);
}

/** Returns the values of an option's parameters. They are sorted, so that reordering a file restarts nothing. */
function parameterValuesOf(option: keyof ImageOptions, options: ImageOptions): readonly string[] {
  if (option === 'ulimits')
    return ulimitsOf(options)
      .map(({ hard, name, soft }) => `${name}=${soft}:${hard}`)
      .sort();
  if (option === 'cap_add' || option === 'cap_drop')
    return [...new Set(options[option]?.map((name) => name.trim().toUpperCase().replace(/^CAP_/, '')))].sort();
  if (option === 'groups') return options.groups ?? [];
  const given = options[option] ?? '';
  if (!given && option !== 'entrypoint') return [];
  return [typeof given === 'number' ? `${Math.ceil(given)}m` : String(given)];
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
  if (hostname && !isHostname(hostname))
    yield { at: ['hostname'], why: `${JSON.stringify(hostname)} is not a host name: use letters, digits, "-" and "."` };
  yield* validateLimits(options);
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
    const values = parameters.filter(({ key }) => key === parameterKeyOf(option)).map(({ value }) => value);
    const [first] = values;
    if (first === undefined) return [];
    if (option === 'cap_add' || option === 'cap_drop' || option === 'groups') return [[option, values]];
    if (option === 'init') return [[option, first === 'true']];
    if (option !== 'ulimits') return [[option, option === 'shm_size' ? Number.parseInt(first, 10) : first]];
    const limits = values.map((value) => value.split(/[=:]/));
    return [
      [
        option,
        Object.fromEntries(limits.map(([name, soft, hard]) => [name, { soft: Number(soft), hard: Number(hard) }])),
      ],
    ];
  });
  return Object.fromEntries(entries);
}

export function parameterKeyOf(option: keyof ImageOptions): string {
  if (option === 'groups') return 'group-add';
  return option === 'ulimits' ? 'ulimit' : toDockerParameterName(option);
}
