/** Master flags for the built-in scheduler of apps and jobs, which runs as a subprocess (src/services). */
import { flag, optionalFlag } from './flag.js';
import * as kinds from './flag-kinds.js';

const group = 'services';
/** Twice the interval at which agents report download progress. */
export const MIN_LAUNCH_TIMEOUT_MS = 10_000;

export const SERVICES_FLAGS = {
  services: optionalFlag<boolean>({
    name: 'services',
    summary:
      'run apps and jobs: a scheduler with the API of Marathon, beside this master (default: unless it was upgraded from a version without them; --dns-port switches them on, too)',
    kind: kinds.boolean,
    group,
  }),
  servicesPort: optionalFlag<number>({
    name: 'services-port',
    summary: 'port of their API (default: 8080, or any free one where that is taken or --port is 0)',
    kind: kinds.port,
    group,
  }),
  servicesMemoryBytes: flag<number>(
    {
      name: 'services-memory',
      summary: 'most memory that their process has for what it knows',
      kind: kinds.size({ min: 64 * 1024 ** 2 }),
      group,
    },
    '1GB',
  ),
  servicesUser: optionalFlag<string>({
    name: 'services-user',
    summary: 'user of apps and jobs that name none (default: nobody, or who starts a master without being root)',
    kind: kinds.text,
    group,
  }),
  taskLaunchTimeoutMs: flag<number>(
    {
      name: 'task-launch-timeout',
      summary: 'time that a task of an app or job may take to start; download progress restarts it',
      kind: kinds.duration({ min: MIN_LAUNCH_TIMEOUT_MS }),
      group,
    },
    '5mins',
  ),
  dnsPort: optionalFlag<number>({
    name: 'dns-port',
    summary:
      'answer DNS for apps, jobs, masters and agents on this port, UDP and TCP, to anybody; implies --services (default: no DNS)',
    kind: kinds.port,
    group,
  }),
};

export interface ServicesConfig {
  /** If undefined, master/services-choice.ts decides. */
  readonly services?: boolean | undefined;
  /** Defaults to 8080, falling back to any free port. */
  readonly servicesPort?: number | undefined;
  readonly servicesMemoryBytes: number;
  /** Defaults to the `nobody` user, or to the master's own user if that is not root. */
  readonly servicesUser?: string | undefined;
  readonly taskLaunchTimeoutMs: number;
  /** undefined: no DNS. */
  readonly dnsPort?: number | undefined;
}
