/** Master flags for the built-in scheduler of apps and jobs, which runs as a subprocess (src/services). */

import { flagWithDefault, optionalFlag } from '../../base/flags/flag.js';
import * as kinds from '../../base/flags/kinds.js';
import { DEFAULT_SCOPE_SUBNET, validateScopeSubnet } from '../../wire/scopes.js';
import { SERVICE_PORT_RANGE } from '../../wire/service-port-range.js';

const group = 'services';
/** Minimum launch timeout: twice the interval at which agents report download progress. */
export const MIN_LAUNCH_TIMEOUT_MS = 10_000;

export const SERVICES_FLAGS = {
  services: optionalFlag({
    name: 'services',
    summary:
      'run the built-in scheduler, which runs apps and jobs, with this master (default: on, unless upgraded from a version without it; --dns-port also enables it)',
    kind: kinds.boolean,
    group,
  }),
  servicesPort: optionalFlag({
    name: 'services-port',
    summary: "port of the built-in scheduler's API (default: 8080, or a free port if 8080 is in use or --port is 0)",
    kind: kinds.port,
    group,
  }),
  servicesMemoryBytes: flagWithDefault(
    {
      name: 'services-memory',
      summary:
        'maximum memory for the state of the built-in scheduler; the default grows to a quarter of the machine or cgroup',
      kind: kinds.size({ min: 64 * 1024 ** 2 }),
      group,
    },
    ({ memoryBytes = 0 }) => `${Math.max(1, Math.round(memoryBytes / 4 / 2 ** 30))}GB`,
  ),
  servicesUser: optionalFlag({
    name: 'services-user',
    summary: "user for apps and jobs that do not specify one (default: nobody, or the master's user if not root)",
    kind: kinds.text,
    group,
  }),
  taskLaunchTimeoutMs: flagWithDefault(
    {
      name: 'task-launch-timeout',
      summary: 'startup timeout for tasks of apps and jobs; download progress resets it',
      kind: kinds.duration({ min: MIN_LAUNCH_TIMEOUT_MS }),
      group,
    },
    '5mins',
  ),
  stabilityPeriodMs: flagWithDefault(
    {
      name: 'stability-period',
      summary: 'how long a changed app must stay ready before the change has succeeded and is a rollback target',
      kind: kinds.duration({ min: 0 }),
      group,
    },
    '10secs',
  ),
  scopeSubnet: flagWithDefault(
    {
      name: 'scope-subnet',
      summary: 'subnet for the virtual addresses of scopes and named VIPs; your network must not use it',
      kind: kinds.textOf('ADDRESS/BITS', 'an IPv4 subnet from /8 to /20', validateScopeSubnet),
      group,
    },
    DEFAULT_SCOPE_SUBNET,
  ),
  maxServicePort: flagWithDefault(
    {
      name: 'max-service-port',
      summary: 'highest service port that is assigned to apps; the lowest is 10000',
      kind: kinds.integer({ min: SERVICE_PORT_RANGE.last, max: 65_535 }),
      group,
    },
    String(SERVICE_PORT_RANGE.last),
  ),
  csiPluginConfigDir: optionalFlag({
    name: 'csi-plugin-config-dir',
    summary:
      'directory with a JSON file for each CSI plugin of a storage class, read for each call (default: no plugins)',
    // An empty value selects no directory, as for an agent, which may share the environment variable.
    kind: { ...kinds.path, parse: (text: string) => (text === '' ? text : kinds.path.parse(text)) },
    group,
  }),
  dnsPort: optionalFlag({
    name: 'dns-port',
    summary:
      'serve DNS for apps, jobs, masters and agents to any client on this UDP and TCP port; implies --services (default: no DNS)',
    kind: kinds.port,
    group,
  }),
};
