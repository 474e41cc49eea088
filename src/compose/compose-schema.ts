/** The supported keys of a Compose file. Short syntaxes are expanded to the long ones, and any scalar may be text after interpolation. Pure. */
import { z } from 'zod';
import { isJsonObject } from '../base/json-object.js';
import { isRejection, type Rejection, reject } from '../base/rejection.js';
import { parseDuration } from '../base/text/duration.js';
import { parseSize } from '../base/text/size.js';
import { MAX_SERVICES } from '../services/spec/project-spec.js';
import { mapSchema, strictSchemaFactory } from '../services/spec/schemas/schema.js';
import { parseTmpfs } from '../wire/container-settings.js';
import { isWindowsAbsolute } from './local-paths.js';
import { type CommandWords, splitCommand } from './variables.js';

export const EXTENSION_KEY = 'x-mesoctl';
/** Each port takes a host port of the agent, which has 1,000 by default. */
const MAX_PORT_RANGE = 100;
/** The conversion compares services in pairs, and follows dependencies recursively. */
const MAX_FILE_SERVICES = 500;

export type Json = Readonly<Record<string, unknown>>;

const { fields } = strictSchemaFactory;
const isScalar = (value: unknown) => ['string', 'number', 'boolean'].includes(typeof value);
const text = z.preprocess((value) => (isScalar(value) ? String(value) : value), z.string());
const texts = z.array(text);
const ignored = z.unknown().optional();

function unwrap<T>(result: T | Rejection, context: z.RefinementCtx): T {
  if (!isRejection(result)) return result;
  context.addIssue({ code: 'custom', message: result.message });
  return z.NEVER;
}

function parsed<T>(parse: (written: string) => T | Rejection) {
  return text.transform((written, context) => unwrap(parse(written), context));
}

/** Accepts a scalar in place of `long`. */
function withShortSyntax<Long extends z.ZodType>(expand: (written: string) => unknown, long: Long) {
  return z.preprocess((value, context) => (isScalar(value) ? unwrap(expand(String(value)), context) : value), long);
}

/** Accepts a list of scalars in place of a map. */
function mapOrList<Value extends z.ZodType>(entryOf: (item: string) => readonly [string, unknown], value: Value) {
  const toMap = (given: unknown) =>
    Array.isArray(given) && given.every(isScalar) ? Object.fromEntries(given.map(String).map(entryOf)) : given;
  return z.preprocess(toMap, mapSchema(value));
}

function oneOrMore<Item extends z.ZodType>(item: Item) {
  return withShortSyntax((one) => [one], z.array(item));
}

const matching = (pattern: RegExp, message: string) => text.pipe(z.string().regex(pattern, message));
const flag = matching(/^(true|false|yes|no|on|off|y|n)$/i, 'must be true or false').transform((written) =>
  /^(t|y|on)/i.test(written),
);
const count = matching(/^\d{1,9}$/, 'must be a whole number').transform(Number);
const number = matching(/^(\d+\.?\d*|\.\d+)$/, 'must be a number, such as 0.5').transform(Number);
const ULIMIT_RULE = 'must be a whole number, or have the numbers "soft" and "hard". -1 means unlimited';
const ulimit = matching(/^-?\d+$/, ULIMIT_RULE).transform(Number);
const ulimits = mapSchema(z.union([ulimit, fields({ soft: ulimit, hard: ulimit })], ULIMIT_RULE));
const milliseconds = parsed((written) => (written === '0' ? 0 : parseDuration(written)));
const bytes = parsed((written) => parseSize(written, { bareBytes: 1 }));
const megabytes = bytes.transform((n) => Math.ceil(n / 2 ** 20));
const assignments = mapOrList((item) => {
  const [name = '', ...value] = item.split('=');
  return [name, value.length === 0 ? null : value.join('=')];
}, text.nullable());
const mode = z
  .union([z.int().transform((bits) => bits.toString(8)), z.string()])
  .transform((digits) => digits.replace('o', '').padStart(4, '0'));
const command = z
  .union([text, texts])
  .transform(
    (given, context): CommandWords => (Array.isArray(given) ? { words: given } : unwrap(splitCommand(given), context)),
  );

function parsePortRange(written: string): readonly number[] | Rejection {
  const [first = 0, last = first] = written.split('-').map(Number);
  if (!/^\d+(-\d+)?$/.test(written) || first < 1 || last < first || last > 65_535)
    return reject('invalid', 'invalid port: write numbers from 1 to 65535, as in "80" or "8080:80"');
  if (last - first >= MAX_PORT_RANGE)
    return reject(
      'invalid',
      `a range can have at most ${MAX_PORT_RANGE} ports: narrow it, or replace it with network_mode: host`,
    );
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

const port = withShortSyntax(
  (written) => {
    const [, host_ip, published, target, protocol] =
      /^(?:(?:(.*):)?([^:]*):)?([^:]*?)(?:\/(\w+))?$/s.exec(written) ?? [];
    return { host_ip, published, target, protocol: protocol?.toLowerCase() };
  },
  fields({
    target: parsed(parsePortRange),
    published: parsed((written) => (/^0?$/.test(written) ? [] : parsePortRange(written))).default([]),
    host_ip: text.default(''),
    protocol: z.enum(['tcp', 'udp']).default('tcp'),
    ...{ mode: ignored, name: ignored, app_protocol: ignored },
  }),
);

const mount = withShortSyntax(
  (written) => {
    // A letter is a drive only if a target follows its path. Otherwise it names a volume, as in `v:/data`.
    const hasDrive = /^[a-z]:[\\/][^:]*:\//i.test(written);
    const [source = '', target, options = '', ...others] = written.split(hasDrive ? /(?<!^.):/ : ':');
    if (target === undefined) return { type: 'volume', target: source };
    if (source === '' || others.length > 0) return reject('invalid', 'invalid mount: write SOURCE:/TARGET[:ro]');
    const type = /^[./~]/.test(source) || isWindowsAbsolute(source) ? 'bind' : 'volume';
    const words = options.split(',');
    const bind = { propagation: words.findLast((word) => /^r?(shared|slave|private)$/.test(word)) };
    return {
      type,
      source,
      target,
      read_only: words.lastIndexOf('ro') > words.lastIndexOf('rw'),
      volume: { nocopy: words.includes('nocopy') },
      bind,
    };
  },
  fields({
    type: z.enum(['volume', 'bind', 'tmpfs']),
    source: text.default(''),
    target: matching(/^\//, 'must be an absolute path in the container: write SOURCE:/TARGET'),
    read_only: flag.default(false),
    volume: fields({ nocopy: flag.nullish(), labels: ignored }).optional(),
    bind: z.looseObject({ propagation: text.nullish(), create_host_path: flag.nullish() }).nullish(),
    tmpfs: fields({ size: bytes.optional(), mode: mode.optional() }).optional(),
    consistency: ignored,
  }),
);

const fileReference = withShortSyntax(
  (source) => ({ source }),
  fields({
    source: text,
    target: text.optional(),
    mode: mode.optional(),
    ...{ uid: text.optional(), gid: text.optional() },
  }),
);

const resources = fields({ cpus: number.optional(), memory: megabytes.optional(), pids: ignored, devices: ignored });

const deploy = fields({
  mode: z.enum(['replicated', 'global']).optional(),
  replicas: count.optional(),
  labels: assignments.optional(),
  resources: fields({ limits: resources.optional(), reservations: resources.optional() }).optional(),
  placement: fields({
    constraints: texts.optional(),
    preferences: z.array(fields({ spread: text })).optional(),
    max_replicas_per_node: count.optional(),
  }).optional(),
  update_config: fields({
    parallelism: count.optional(),
    order: z.enum(['stop-first', 'start-first']).optional(),
    failure_action: z.enum(['continue', 'pause', 'rollback']).optional(),
    delay: milliseconds.optional(),
    monitor: milliseconds.optional(),
    max_failure_ratio: ignored,
  }).optional(),
  restart_policy: z.looseObject({ condition: text.nullish(), max_attempts: count.nullish() }).optional(),
  ...{ rollback_config: ignored, endpoint_mode: ignored },
});

const dependency = fields({
  condition: z.enum(['service_started', 'service_healthy', 'service_completed_successfully']).optional(),
  required: flag.optional(),
  restart: flag.optional(),
});

const envFile = fields({ path: text, required: flag.default(true), format: z.enum(['raw']).optional() });
const anyMap = mapSchema(z.unknown());
/** Schema of a list of DNS settings. Like Compose, it drops the empty entries that unset variables leave. */
const dnsList = oneOrMore(text).transform((list) => [...new Set(list.filter(Boolean))]);
const tmpfs = parsed(
  (written) =>
    parseTmpfs(written.replace(/\/+(?=:|$)/, '')) ??
    reject('invalid', 'not supported: write /PATH, or /PATH:OPTIONS with ro, exec, size, mode, uid and gid'),
);

/** Schema of `extra_hosts`. It parses a map or a list into pairs of a host name and an address. */
const hosts = z.preprocess(
  (given) =>
    isJsonObject(given)
      ? Object.entries(given).flatMap(([name, all]) => [all].flat().map((address) => `${name}=${String(address)}`))
      : given,
  z.array(
    parsed((written) => {
      const [, name, list] = /^([^=]+)=(.+)$/.exec(written) ?? /^([^:]+):(.+)$/.exec(written) ?? [];
      if (name === undefined || list === undefined) return reject('invalid', 'invalid host: write NAME=ADDRESS');
      return list.split(',').map((address) => [name, address.replace(/^\[(.*)\]$/, '$1')] as const);
    }),
  ),
);

export const EXTENDS = withShortSyntax((service) => ({ service }), fields({ service: text, file: text.optional() }));
export const INCLUDE = z.array(
  withShortSyntax(
    (path) => ({ path }),
    fields({ path: oneOrMore(text), project_directory: text.optional(), env_file: oneOrMore(text).optional() }),
  ),
);

/** Schema of a service's `build`, which is parsed only if the image is to be built. */
export const BUILD = withShortSyntax(
  (context) => ({ context }),
  fields(
    z
      .object({
        ...{ context: text, dockerfile: text, dockerfile_inline: text, target: text, network: text },
        ...{ args: assignments, labels: assignments, additional_contexts: assignments, ssh: assignments },
        ...{ secrets: z.array(fileReference), platforms: texts, extra_hosts: hosts, shm_size: megabytes, ulimits },
        ...{ cache_from: texts, no_cache: flag, pull: flag, privileged: flag, entitlements: texts },
        ...{ cache_to: ignored, isolation: ignored, provenance: ignored, sbom: ignored, tags: ignored },
      })
      .partial().shape,
  ),
);

export const SERVICE_KEYS = {
  ...{ image: text, build: z.unknown(), pull_policy: text, command, entrypoint: command },
  restart: matching(
    /^(no|false|always|unless-stopped|on-failure(:\d+)?|)$/,
    'must be "no", always, unless-stopped or on-failure',
  ),
  ...{ read_only: flag, tmpfs: oneOrMore(tmpfs), sysctls: assignments, extra_hosts: hosts },
  ...{ dns: dnsList, dns_search: dnsList, dns_opt: dnsList },
  ...{ user: text, working_dir: text, hostname: text, container_name: text, group_add: texts, init: flag, tty: flag },
  ...{ stop_signal: text, stop_grace_period: milliseconds, shm_size: megabytes, security_opt: texts },
  ...{ cap_add: texts, cap_drop: texts, environment: assignments, labels: assignments, profiles: texts },
  ...{ deploy, scale: count, cpus: number, mem_limit: megabytes, mem_reservation: megabytes },
  ...{ ports: z.array(port), expose: z.array(port), network_mode: text, links: texts },
  ...{ volumes: z.array(mount), configs: z.array(fileReference), secrets: z.array(fileReference) },
  ulimits,
  env_file: oneOrMore(withShortSyntax((path) => ({ path }), envFile)),
  depends_on: mapOrList((name) => [name, {}], dependency),
  networks: mapOrList((name) => [name, null], z.looseObject({ aliases: texts.optional() }).nullable()),
  healthcheck: fields({
    test: withShortSyntax((line) => ['CMD-SHELL', line], texts).optional(),
    interval: milliseconds.optional(),
    timeout: milliseconds.optional(),
    start_period: milliseconds.optional(),
    start_interval: milliseconds.optional(),
    retries: count.optional(),
    disable: flag.optional(),
  }),
  [EXTENSION_KEY]: anyMap,
};

export const FILE_KEYS = {
  ...{ version: z.unknown(), name: text, [EXTENSION_KEY]: anyMap },
  ...{
    services: anyMap.refine(
      (all) => Object.keys(all).length <= MAX_FILE_SERVICES,
      `a project can have at most ${MAX_SERVICES} services, and its file at most ${MAX_FILE_SERVICES} services with those of inactive profiles: split the project`,
    ),
    networks: anyMap,
    volumes: anyMap,
    configs: anyMap,
    secrets: anyMap,
  },
};

const RESOURCE_KEYS = { name: text, external: z.union([flag, fields({ name: text })]), labels: z.unknown() };
export const SECRET_KEYS = { ...RESOURCE_KEYS, file: text, environment: text };
export const CONFIG_KEYS = { ...SECRET_KEYS, content: text };
export const VOLUME_KEYS = {
  ...{ ...RESOURCE_KEYS, driver: text, driver_opts: mapSchema(text) },
  [EXTENSION_KEY]: z.looseObject({
    size: parsed((written) => parseSize(written, { bareBytes: 2 ** 20 })).optional(),
    driver: text.optional(),
    class: text.optional(),
    protect: flag.optional(),
  }),
};

export type ValuesOf<Keys> = { readonly [Key in keyof Keys]?: z.output<Keys[Key]> };
export type ComposeService = ValuesOf<typeof SERVICE_KEYS>;

function byKey(rows: Readonly<Record<string, string>>): ReadonlyMap<string, string> {
  return new Map(Object.entries(rows).flatMap(([keys, why]) => keys.split(' ').map((key) => [key, why] as const)));
}

/** Keys of a service without which it still works, and what happens instead. */
export const IGNORED_KEYS = byKey({
  logging: 'the output goes to the sandbox, where "mesoctl app logs" reads it',
  stdin_open: 'use "mesoctl app exec -it" for input',
  platform: 'each agent pulls the image for its own platform',
  'develop attach annotations': 'it has no meaning in a cluster',
  'cpu_shares pids_limit memswap_limit mem_swappiness oom_score_adj oom_kill_disable blkio_config':
    "the service's CPUs and memory, and the agent's settings apply",
});

/** Remedies for keys that cannot be converted. */
export const REFUSED_KEYS = byKey({
  privileged:
    "it would give the service control of the agent's machine. Remove it, and list the capabilities that the service needs in cap_add",
  'devices device_cgroup_rules':
    "the scheduler does not know which agent has a device, and a raw device can expose the agent's data. Remove it, or run this service as an app of type DOCKER",
  'runtime pid': 'remove it, or run this service as an app of type DOCKER',
  gpus: 'replace it with x-mesoctl: {gpus: 1}',
  volumes_from: 'remove it, and mount the same named volumes in both services',
});
