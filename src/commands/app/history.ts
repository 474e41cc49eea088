import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { showFlags } from '../../cli/shared/args/client-flags.js';
import { appArgs, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class AppHistory extends BaseCommand {
  static override summary = 'List the versions of an app, newest first: who changed what, and why.';
  static override description = [
    'The last 50 versions are retained. BY is the account, in a secured cluster. MESSAGE comes from --message or',
    "the Mesoctl-Message header. --json includes each version's full definition.",
  ].join('\n');
  static override examples = ['mesoctl app history web', "mesoctl app history web --json | jq '.[1].definition'"];
  static override helpExtras = {
    next: 'mesoctl app rollback APP VERSION',
    exits: '3 no such app, or ambiguous · 5 no built-in scheduler',
  };
  static override baseFlags = servicesFlags;
  static override args = appArgs;
  static override flags = {
    diff: Flags.boolean({ summary: 'print the changed lines of configuration files below each version' }),
    ...showFlags,
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(AppHistory);
    const { showHistory } = await import('../../cli/workloads/app/app-history.js');
    await showHistory(args.app, flags);
  }
}
