import { BaseCommand } from '../../cli/base-command.js';
import { membershipFlags } from '../../cli/client-flags.js';
import { Args } from '../../cli/oclif.js';
import { rolloutFlags, servicesFlags } from '../../cli/services/services-flags.js';

/** Creates or updates apps and jobs from definition files. */
export default class AppDeploy extends BaseCommand {
  static override summary = 'Create or change the apps that files describe, and wait until they are ready.';
  static override description = [
    'YAML or JSON, several apps, pods or groups in a file: the keys of Marathon, and short ones. Says first what will change and',
    'restart. Without "instances" an app keeps as many as it has. Ctrl-C stops the wait only.',
  ].join('\n');
  static override examples = [
    'mesoctl app deploy web.yaml',
    'mesoctl app deploy web.yaml db.yaml --dry-run',
    'mesoctl app deploy - < web.json',
  ];
  static override usage = 'FILE... [flags]';
  static override helpExtras = {
    next: 'mesoctl app show APP · mesoctl app rollback APP',
    exits:
      '1 it failed, or was rolled back · 2 bad file · 5 no services · 6 another change is under way · 7 not ready within --timeout, it goes on',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { file: Args.string({ description: 'files that describe apps; - is stdin', required: true }) };
  static override flags = { ...rolloutFlags, ...membershipFlags };

  async run(): Promise<void> {
    const { argv, flags } = await this.parse(AppDeploy);
    const { deployApps } = await import('../../cli/app/deploy-apps.js');
    process.exitCode = await deployApps(argv.map(String), flags);
  }
}
