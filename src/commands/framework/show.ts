import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, frameworkArgs, listFlags } from '../../cli/shared/args/client-flags.js';

export default class FrameworkShow extends BaseCommand {
  static override summary = 'Show a framework: connection state, resources and recent tasks.';
  static override examples = [
    'mesoctl framework show shop',
    'mesoctl framework show 0007                          by ID suffix',
    "mesoctl framework show shop --json | jq '.offers_declined'",
    "mesoctl framework show shop --calls                  results of its scheduler's calls",
  ];
  static override helpExtras = {
    next: 'mesoctl task list --filter framework==NAME · mesoctl framework teardown FRAMEWORK',
    exits: '3 no such framework, or ambiguous · 5 no master',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override args = frameworkArgs;
  static override flags = {
    output: listFlags.output,
    calls: Flags.boolean({ summary: 'show recent scheduler calls with their results and reasons' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(FrameworkShow);
    if (flags.calls) {
      const { showFrameworkCalls } = await import('../../cli/inspect/show/framework-calls.js');
      await showFrameworkCalls(args.framework, flags);
    } else {
      const { showFramework } = await import('../../cli/inspect/show/show-framework.js');
      await showFramework(args.framework, flags);
    }
  }
}
