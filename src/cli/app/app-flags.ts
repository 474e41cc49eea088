/** The flags of `app run` that describe the app. */
import { taskFlags } from '../launch/task-flags.js';
import { Flags } from '../oclif.js';
import { userFlag } from '../services/services-flags.js';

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

export const appFlags = {
  ...shared,
  ...userFlag,
  port: Flags.string({
    summary: 'port of the agent by its name, and its number if it must have one: http, http:8080',
    helpValue: 'NAME[:NUMBER]',
    multiple: true,
    multipleNonGreedy: true,
  }),
  instances: Flags.integer({ char: 'n', summary: 'how many (1)', helpValue: 'N', min: 0, max: 100_000 }),
  role: Flags.string({
    summary: 'role whose resources it uses (*, or the only role of your account)',
    helpValue: 'ROLE',
    default: '*',
  }),
  gpus: Flags.integer({ summary: 'GPUs that each has to itself', helpValue: 'N', min: 1, max: 1000 }),
  'health-http': Flags.string({
    summary: 'ready while this answers 200 to 399: /health, admin/ready; PORT is a name or a number (the first)',
    helpValue: '[PORT]/PATH',
  }),
  'health-tcp': Flags.string({
    summary: 'ready while this port, a name or a number, takes connections',
    helpValue: 'PORT',
  }),
  volume: Flags.string({
    char: 'v',
    summary: 'persistent volume by name, or a path of the agent: pgdata:/var/lib/postgresql, /srv/www:/www:ro',
    helpValue: 'SOURCE:PATH',
    multiple: true,
    multipleNonGreedy: true,
  }),
  'volume-size': Flags.string({
    summary: 'size of each persistent volume; it cannot change later (1G)',
    helpValue: 'MB',
  }),
};
