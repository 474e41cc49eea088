import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, confirmAndDryRunFlags, frameworkArgs } from '../../cli/shared/args/client-flags.js';

export default class FrameworkTeardown extends BaseCommand {
  static override summary = 'Remove a framework permanently and kill its tasks.';
  static override examples = [
    'mesoctl framework teardown jobs --dry-run            preview the tasks to be killed',
    'mesoctl framework teardown jobs',
    'mesoctl framework teardown 0007 --yes',
  ];
  static override helpExtras = {
    next: 'mesoctl framework list · mesoctl task list --filter state=KILLING',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such framework, or ambiguous · 6 already removed · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = frameworkArgs;
  static override flags = confirmAndDryRunFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(FrameworkTeardown);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { teardownFramework } = await import('../../cli/cluster/framework/teardown-framework.js');
    const { confirm, yes, json } = flags;
    const options = {
      reference: args.framework,
      yes,
      confirm,
      json,
      noInput: flags['no-input'],
      dryRun: flags['dry-run'],
    };
    process.exitCode = await withSession(flags, (session) => teardownFramework(options, session));
  }
}
