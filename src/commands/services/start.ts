import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clusterFlags } from '../../cli/shared/args/client-flags.js';
import { DEFAULT_SCOPE_SUBNET } from '../../wire/scopes.js';
import { SERVICE_PORT_RANGE } from '../../wire/service-port-range.js';

export default class ServicesStart extends BaseCommand {
  static override summary = 'Start the built-in scheduler manually. Masters normally run it automatically.';
  static override description = [
    'One scheduler per cluster is active, and the others forward requests to it. If it exits, another takes over',
    'without affecting tasks.',
  ].join('\n');
  static override examples = [
    'mesoctl services start                          for the local cluster, on port 8080',
    'mesoctl services start --master m1:5050,m2:5050 --listen 127.0.0.1:8081',
  ];
  static override helpExtras = {
    next: 'curl http://127.0.0.1:8080/v2/apps',
    exits: '1 the port is in use · 2 the address is reachable from other machines · 4 permission denied',
  };
  static override changes = true as const;
  static override flags = {
    ...clusterFlags,
    listen: Flags.string({
      summary: 'API listen address (127.0.0.1:8080)',
      helpValue: 'IP:PORT',
      default: '127.0.0.1:8080',
    }),
    'dns-port': Flags.integer({
      summary: 'serve DNS on this port of the same address, without authentication',
      helpValue: 'PORT',
      min: 0,
      max: 65535,
    }),
    insecure: Flags.boolean({ summary: 'allow plaintext on an address that other machines can reach', default: false }),
    user: Flags.string({
      summary: 'default task user (nobody, or your user if you are not root)',
      helpValue: 'USER',
    }),
    'task-launch-timeout': Flags.string({
      summary: 'time limit for a task to start; download progress resets it (5mins)',
      helpValue: 'DURATION',
      default: '5mins',
    }),
    'stability-period': Flags.string({
      summary: 'how long a changed app must stay ready before the change has succeeded (10secs)',
      helpValue: 'DURATION',
      default: '10secs',
    }),
    'max-service-port': Flags.integer({
      summary: `highest service port that is assigned to apps (${SERVICE_PORT_RANGE.last})`,
      helpValue: 'PORT',
      min: SERVICE_PORT_RANGE.last,
      max: 65535,
      default: SERVICE_PORT_RANGE.last,
    }),
    'scope-subnet': Flags.string({
      summary: `subnet for the virtual addresses of network scopes and named VIPs (${DEFAULT_SCOPE_SUBNET})`,
      helpValue: 'CIDR',
      default: DEFAULT_SCOPE_SUBNET,
    }),
    'csi-plugin-config-dir': Flags.string({
      summary: 'directory with a JSON file for each CSI plugin of a storage class',
      helpValue: 'PATH',
    }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(ServicesStart);
    const { runServices } = await import('../../cli/cluster/daemon/run-services.js');
    await runServices(flags);
  }
}
