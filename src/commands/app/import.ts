import { BaseCommand } from '../../cli/base-command.js';
import { membershipFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';
import { rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Imports definitions from Marathon or Metronome. */
export default class AppImport extends BaseCommand {
  static override summary = 'Take over the apps, groups and jobs of a running Marathon or Metronome.';
  static override description = [
    'Says of each what becomes of it, and what cannot run here and why. Nothing is changed there, and what is here already',
    'only by --force. May be run again: it goes on with what is missing. A saved answer of /v2/groups, /v2/apps or /v1/jobs',
    'will do as well.',
  ].join('\n');
  static override examples = [
    'mesoctl app import http://marathon:8080 --dry-run',
    'mesoctl app import https://admin@marathon:8443 --password-file secret',
    'curl http://marathon:8080/v2/groups | mesoctl app import -',
  ];
  static override usage = 'SOURCE [flags]';
  static override helpExtras = {
    next: 'mesoctl app list · mesoctl why app APP',
    exits:
      '2 no such answers · 4 another login there · 5 it does not answer, or no services · 6 something was not taken over',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override args = {
    source: Args.string({ description: 'http://HOST:PORT of Marathon, or a file; - is stdin', required: true }),
  };
  static override flags = {
    force: Flags.boolean({ summary: 'change apps and jobs that are here already to what they are there' }),
    'password-file': Flags.string({
      summary: 'password of the user in the address; - is stdin',
      helpValue: 'FILE',
    }),
    message: rolloutFlags.message,
    ...membershipFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppImport);
    const { importApps } = await import('../../cli/import/import-apps.js');
    process.exitCode = await importApps(args.source, flags);
  }
}
