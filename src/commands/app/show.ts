import { BaseCommand } from '../../cli/base-command.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { appArgs, definitionFlag, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppShow extends BaseCommand {
  static override summary = 'Show an app: its state, instances, versions and recent events.';
  static override examples = [
    'mesoctl app show web',
    'mesoctl app show web --definition > web.yaml',
    "mesoctl app show web --json | jq '.instances[].host'",
  ];
  static override helpExtras = {
    next: 'mesoctl app logs APP · mesoctl why app APP',
    exits: '3 no such app, or ambiguous · 5 no built-in scheduler',
  };
  static override baseFlags = servicesFlags;
  static override args = appArgs;
  static override flags = { ...showFlags, ...definitionFlag };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppShow);
    const { showApp } = await import('../../cli/workloads/app/show-app.js');
    await showApp(args.app, flags);
  }
}
