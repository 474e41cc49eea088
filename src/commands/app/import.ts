import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { membershipFlags } from '../../cli/shared/args/client-flags.js';
import { rolloutFlags, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppImport extends BaseCommand {
  static override summary = 'Import apps, groups and jobs from Marathon, Metronome or Chronos.';
  static override description = [
    'Reports the result for each item, and explains what is unsupported. Never modifies the source, and overwrites',
    'existing items only with --force. Run it again to import what is still missing. Also accepts a saved response',
    'from /v2/groups, /v2/apps, /v1/jobs or /scheduler/jobs.',
  ].join('\n');
  static override examples = [
    'mesoctl app import http://marathon:8080 --dry-run',
    'mesoctl app import http://marathon:8080 --user root --await-data',
    'mesoctl app import https://admin@marathon:8443 --password-file secret',
    'curl http://marathon:8080/v2/groups | mesoctl app import -',
  ];
  static override usage = 'SOURCE [flags]';
  static override helpExtras = {
    next: 'mesoctl app list · mesoctl why app APP',
    exits:
      '2 invalid source data · 3 no such definition · 4 source authentication failed · 5 source unreachable, or no built-in scheduler · 6 import incomplete',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = {
    source: Args.string({ description: 'Marathon URL (http://HOST:PORT) or a file; - reads stdin', required: true }),
  };
  static override flags = {
    only: Flags.string({
      summary: 'import only this app, pod, group or job',
      helpValue: 'NAME',
      multiple: true,
      multipleNonGreedy: true,
    }),
    user: Flags.string({ summary: 'user for definitions that have none, except Docker images', helpValue: 'USER' }),
    'await-data': Flags.boolean({ summary: 'do not start apps with volumes; print how to copy their data' }),
    force: Flags.boolean({ summary: 'overwrite existing apps and jobs, including their instance counts' }),
    'password-file': Flags.string({
      summary: 'file with the password for the user in the URL; - reads stdin',
      helpValue: 'FILE',
    }),
    message: rolloutFlags.message,
    ...membershipFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppImport);
    const { importApps } = await import('../../cli/tools/import/import-apps.js');
    process.exitCode = await importApps(args.source, flags);
  }
}
