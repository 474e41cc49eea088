/** Builders of key rows, and the rows of the parts that apps and pods share. */
import type { Json, KeyRow, Status } from './rows.js';

class Annotated {
  constructor(readonly row: Pick<KeyRow, 'along' | 'note' | 'status' | 'value'>) {}
}

const annotate = (status: Status) => (value: unknown, note?: string, along?: Json) =>
  new Annotated({ status, value, note, along });
export const supported = annotate('supported');
export const different = annotate('different');
export const ignored = annotate('ignored');
export const refused = annotate('refused');
export const readOnly = annotate('read-only');

/** Makes a row of each entry of `values`. A plain value means that the key is supported. */
export function keys(base: Json, prefix: string, values: Json, scenario?: string): KeyRow[] {
  return Object.entries(values).map(([key, value]) => ({
    name: prefix + key,
    base,
    scenario,
    ...(value instanceof Annotated ? value : supported(value)).row,
  }));
}

export const LABELS = { team: 'shop' };
export const VERSION = '2026-01-02T10:00:00.000Z';
export const SECRETS = { secrets: { s: { source: '/s' } } };
export const SECRET = supported('s', undefined, SECRETS);
export const PLAIN_HTTP = 'The check always uses plain HTTP, as it does in Mesos.';
export const extension = (value: unknown) =>
  supported(value, 'An [extension](docs/reference/marathon-files.md) of mesoctl.');

export const SHARED_VOLUMES = refused(
  [{ volume: 'other:data', containerPath: 'data', mode: 'RW' }],
  'Only the services of a [project](docs/apps/projects.md) can mount its volumes. If a request omits this key, the service keeps its current mounts.',
);
export const ALL_AGENTS = supported(
  true,
  'This key is a mesoctl extension. Like `"instances": "all"`, it runs [one instance on each agent](docs/apps/placement.md).',
);
export const CPUS = different(
  0,
  'A task that requests less than 0.001 CPUs is launched with 0.001, because the master refuses a task without resources.',
);
export const ROLE = different(
  'shop',
  'An app or pod can use any role, unless its group enforces a role. The default role is `*`. For an app or pod with persistent volumes, the default role is `marathon`.',
);
export const PORT_LABELS = different(
  LABELS,
  'The labels are published with the task. `VIP_n` labels create [virtual IPs](docs/reference/networking.md). To reach a virtual IP, a task must have the same role and be on the bridge network.',
);
export const ARTIFACT = { uri: '/b.tgz', extract: false, executable: true, cache: true, destPath: 'b' };
export const LIMITS = { cpus: 'unlimited', mem: 512 };
export const CHECK_TIMES = { intervalSeconds: 50, timeoutSeconds: 5, delaySeconds: 1 };
export const HEALTH_TIMES = { ...CHECK_TIMES, gracePeriodSeconds: 10, maxConsecutiveFailures: 1 };
/** The base has the empty parent objects, so that creating a parent does not count as the effect of a key. */
export const EMPTY_LINUX_INFO = { seccomp: {}, ipcInfo: {} };
export const SECCOMP = { profileName: 'strict.json', unconfined: true };
export const MOUNT_DISK = { type: 'mount', size: 100 };
export const PERSISTENT = {
  type: 'root',
  size: 600,
  maxSize: 200,
  profileName: 'fast',
  constraints: [['path', 'LIKE', '/large']],
};
export const UPGRADE = { minimumHealthCapacity: 0, maximumOverCapacity: 0 };
export const UNREACHABLE = { inactiveAfterSeconds: 3, expungeAfterSeconds: 6 };
export const INSTANCE_POLICIES = {
  killSelection: 'OLDEST_FIRST',
  unreachableStrategy: different(
    'disabled',
    'For an app with the label `MARATHON_SINGLE_INSTANCE_APP`, the default is `disabled`.',
  ),
  'unreachableStrategy.inactiveAfterSeconds': 1,
  'unreachableStrategy.expungeAfterSeconds': 9,
};

export function networkKeys(base: Json): KeyRow[] {
  return [
    ...keys(base, 'networks[].', { mode: 'container/bridge' }),
    ...keys({ ...base, networks: [{ name: 'front' }] }, 'networks[].', {
      labels: LABELS,
      name: different(
        'back',
        'A network with the mode `container` must have a name, because mesoctl has no `--default_network_name` flag.',
      ),
    }),
  ];
}

export function autoscaleKeys(base: Json): KeyRow[] {
  const values = { min: extension(3), max: extension(3), cpu: extension(0.8) };
  return keys({ ...base, autoscale: { min: 2, max: 6, cpu: 0.5 } }, 'autoscale.', values, 'load');
}

export function rolloutKeys(base: Json): KeyRow[] {
  const having = (rollout: Json) => ({ ...base, rollout: { minHealthySeconds: 0, ...rollout } });
  const late = having({ minHealthySeconds: 3, deadlineSeconds: 1, onFailure: 'rollback' });
  return [
    ...keys(
      having({}),
      'rollout.',
      { canary: extension(1), minHealthySeconds: extension(2), drainSeconds: extension(1) },
      'update',
    ),
    ...keys(having({ canary: 1 }), 'rollout.', { autoPromote: extension(true) }, 'update'),
    ...keys(
      { ...having({}), files: { key: { secret: 's' } } },
      'rollout.',
      { onSecretChange: extension('none') },
      'secret change',
    ),
    ...keys(late, 'rollout.', { deadlineSeconds: extension(60), onFailure: extension('none') }, 'update'),
  ];
}

/** `base` has two ports, of which the second is named `admin`. */
export function routeKeys(base: Json): KeyRow[] {
  const options = {
    port: extension('admin'),
    portIndex: extension(1),
    strip_path: extension(true),
    stripPath: extension(true),
    middlewares: extension(['auth']),
  };
  return [
    ...keys(base, 'routes[].', { url: extension('http://a.test'), listen: extension(9000) }, 'routes'),
    ...keys({ ...base, routes: [{ url: 'http://a.test/x' }] }, 'routes[].', options, 'routes'),
  ];
}

export function secretSourceKeys(base: Json, envKey: string): KeyRow[] {
  const note =
    'The value is the name of a [secret of the cluster](docs/apps/secrets.md). An invalid name is refused. If the secret does not exist, tasks wait until you create it.';
  return keys({ ...base, [envKey]: { A: { secret: 'X' } }, secrets: { X: { source: '/a' } } }, 'secrets.*.', {
    source: different('/b', note),
  });
}

/** `having` returns a definition with the given keys at `prefix`. `image` has the keys of an image with Docker semantics. */
export function fileKeys(having: (fields: Json) => Json, prefix = '', image?: Json): KeyRow[] {
  const from = refused('a.conf', 'Only `mesoctl app deploy` reads local files.');
  return [
    ...keys(having({}), `${prefix}files.*.`, { content: extension('text'), secret: extension('s'), from }),
    ...keys(having({ files: { X: { content: 'text' } } }), `${prefix}files.*.`, {
      encoding: extension('base64'),
      mode: extension('0440'),
      uid: extension(999),
      gid: extension(999),
      writable: extension(true),
    }),
    ...keys(having(image ?? {}), `${prefix}files./conf.`, {
      directory: image
        ? extension(true)
        : refused(true, 'In a pod, you cannot use `files` to hide a directory of the image.'),
    }),
  ];
}
