import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { clusterFlags } from '../../cli/shared/args/client-flags.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';

const PORT = { helpValue: 'PORT', min: 1, max: 65535 };

export default class IngressStart extends BaseCommand {
  static override summary = 'Serve the routes of apps on this machine, using Traefik.';
  static override description = [
    'Runs Traefik 3.6.7 or later and keeps its configuration up to date. Needs a login of level view. While the masters',
    'are unreachable, it serves the last known routes, even after a restart. Flags after -- are passed to Traefik.',
  ].join('\n');
  static override usage = '[flags] [-- TRAEFIK_FLAG...]';
  static override examples = [
    "mesoctl ingress start --acme-email ops@example.com          ports 80 and 443, with Let's Encrypt",
    'mesoctl ingress start --http-port 8000 --https-port 8443    without root',
    'mesoctl ingress start --judge-releases                      fail updates that answer with errors',
    'mesoctl ingress start --cert-dir /etc/letsencrypt/live --listen 5432 -- --accesslog',
  ];
  static override helpExtras = {
    commonFlags: [
      'acme-email',
      'http-port',
      'https-port',
      'cert-dir',
      'listen',
      'judge-releases',
      'extra-config',
      'traefik',
      'name',
      'work-dir',
    ],
    next: 'mesoctl route list · mesoctl why route URL',
    exits: '1 a port or the work directory is in use · 2 invalid flags, or no usable Traefik · 4 permission denied',
    files: { '/var/lib/mesoctl/ingress': 'work directory for root: the last routes and the ACME certificates' },
  };
  static override flags = {
    ...clusterFlags,
    services: servicesFlags.services,
    'http-port': Flags.integer({ summary: 'port for http:// routes (80)', default: 80, ...PORT }),
    'https-port': Flags.integer({ summary: 'port for https:// routes (443)', default: 443, ...PORT }),
    listen: Flags.string({
      summary: 'ports for TCP routes, such as 5432,9000-9010',
      helpValue: 'PORTS',
      multiple: true,
    }),
    'cert-dir': Flags.string({ summary: 'PEM certificates and keys; reloaded when they change', helpValue: 'DIR' }),
    'acme-email': Flags.string({
      summary: "order missing certificates by ACME, accepting the CA's terms",
      helpValue: 'EMAIL',
    }),
    'acme-directory': Flags.string({
      summary: "directory URL of the ACME server (Let's Encrypt)",
      helpValue: 'URL',
      dependsOn: ['acme-email'],
    }),
    'extra-config': Flags.string({ summary: 'your dynamic Traefik files, such as middlewares', helpValue: 'DIR' }),
    'config-only': Flags.string({
      summary: 'only maintain DIR/mesoctl.yml, for a Traefik that you run',
      helpValue: 'DIR',
      exclusive: ['traefik', 'extra-config', 'acme-directory'],
    }),
    'judge-releases': Flags.boolean({
      summary: 'let failed requests fail an update or a release; needs level ingress or operate',
    }),
    traefik: Flags.string({ summary: 'the Traefik program (traefik on PATH)', helpValue: 'FILE' }),
    name: Flags.string({ summary: 'name of this ingress in route list (the hostname)', helpValue: 'NAME' }),
    'work-dir': Flags.string({
      summary: 'state directory (/var/lib/mesoctl/ingress, or ~/.local/state/mesoctl/ingress)',
      helpValue: 'DIR',
    }),
  };

  async run(): Promise<void> {
    const { before, after = [] } = splitAtDoubleDash(this.argv);
    const { flags } = await this.parse(IngressStart, [...before]);
    const { requireLinux } = await import('../../cli/machine-needs.js');
    await requireLinux('ingress start');
    const { runIngress } = await import('../../cli/cluster/daemon/run-ingress.js');
    await runIngress(flags, after);
  }
}
