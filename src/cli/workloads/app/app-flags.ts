/** The flags of `app run` that describe the app. */
import { MAX_PRIORITY, MIN_PRIORITY } from '../../../services/spec/priority.js';
import { Flags } from '../../oclif.js';
import { userFlag } from '../../shared/args/services-flags.js';
import { taskFlags, whereFlag } from '../launch/request/task-flags.js';
import { taskSecretFlags } from '../secret/secret-flags.js';

// An app has its name as an argument; the other omitted flags apply only to single tasks.
const {
  name: _name,
  resources: _resources,
  args: _args,
  'image-secret-file': _secret,
  'volume-driver': _driver,
  'kill-after': _killAfter,
  ...shared
} = taskFlags;

/** Returns `--route`, `--scope` and `--alias`. With `canRemove`, their help explains how to remove a value. */
export function networkFlags({ canRemove = false } = {}) {
  const list = { multiple: true, multipleNonGreedy: true } as const;
  const removal = (value: string) => (canRemove ? `; ${value} removes it` : '');
  return {
    route: Flags.string({
      ...list,
      summary: `serve the first port at an ingress: https://shop.example.com, tcp://:5432${removal('URL-')}`,
      helpValue: 'URL',
    }),
    scope: Flags.string({ summary: `scope whose apps can be reached by name${removal('""')}`, helpValue: 'NAME' }),
    alias: Flags.string({ ...list, summary: `further host name in the scope${removal('NAME-')}`, helpValue: 'NAME' }),
  };
}

export const priorityFlag = Flags.integer({
  summary: 'order among the waiting work of the role, 1 to 100; higher goes first (50)',
  helpValue: 'N',
  min: MIN_PRIORITY,
  max: MAX_PRIORITY,
});

export const rateLimitFlag = Flags.string({
  summary:
    'limit per second: net_out=100Mbit, net_in=1Gbit, disk_read=50M, disk_write=50M, disk_iops=500; unlimited removes it',
  helpValue: 'KEY=RATE',
  multiple: true,
  multipleNonGreedy: true,
});

export const minHealthyFlag = Flags.string({
  summary: 'how long a new instance must stay up and healthy before it is ready: 10s',
  helpValue: 'DURATION',
});

export const appFlags = {
  ...shared,
  ...userFlag,
  ...taskSecretFlags(),
  port: Flags.string({
    summary: 'named host port, with an optional fixed number: http, http:8080',
    helpValue: 'NAME[:NUMBER]',
    multiple: true,
    multipleNonGreedy: true,
  }),
  ...networkFlags(),
  instances: Flags.string({
    char: 'n',
    summary: 'number of instances, or all for one on each agent (1)',
    helpValue: 'N',
  }),
  role: Flags.string({
    summary:
      'role to allocate resources from (the first role of your account, or else *; marathon with a persistent volume)',
    helpValue: 'ROLE',
    default: '*',
  }),
  priority: priorityFlag,
  'rate-limit': rateLimitFlag,
  where: whereFlag,
  gpus: Flags.integer({ summary: 'dedicated GPUs per instance', helpValue: 'N', min: 0, max: 1000 }),
  'health-http': Flags.string({
    summary:
      'HTTP health check, passing on 200 to 399: /health, admin/ready; PORT is a name or number (default: the first)',
    helpValue: '[PORT]/PATH',
  }),
  'health-tcp': Flags.string({
    summary: 'TCP health check on this port name or number',
    helpValue: 'PORT',
  }),
  'min-healthy': minHealthyFlag,
  volume: Flags.string({
    char: 'v',
    summary: 'named persistent volume or host path to mount: pgdata:/var/lib/postgresql, /srv/www:/www:ro',
    helpValue: 'SOURCE:PATH',
    multiple: true,
    multipleNonGreedy: true,
  }),
  'volume-size': Flags.string({
    summary: 'size of each persistent volume (1G)',
    helpValue: 'MB',
  }),
};
