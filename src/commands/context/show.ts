import { BaseCommand } from '../../cli/base-command.js';
import { clientFlags, showFlags } from '../../cli/client-flags.js';
import { Args, Flags } from '../../cli/oclif.js';

/** Shows which cluster commands currently target. */
export default class ContextShow extends BaseCommand {
  static override summary = 'Show which cluster commands typed here are about, and with --origin what says so.';
  static override description = [
    'A flag wins over the environment (MESOCTL_MASTER, MESOCTL_CONTEXT), that over the context in use, that over the master',
    'of this machine.',
  ].join('\n');
  static override examples = [
    'mesoctl context show',
    'mesoctl context show --origin                        which flag, variable or file says so',
    'mesoctl context show prod',
    'PS1="(\\$(mesoctl context show -o name)) $PS1"        the name in the prompt of bash',
  ];
  static override helpExtras = {
    next: 'mesoctl context test · mesoctl context use CONTEXT',
    exits: '3 there is no such context',
  };
  static override baseFlags = clientFlags;
  static override args = { context: Args.string({ description: 'its name; default: what is in use' }) };
  static override flags = {
    ...showFlags,
    origin: Flags.boolean({ summary: 'where each value comes from', default: false }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(ContextShow);
    const { openConsole } = await import('../../cli/console.js');
    const { chooseCluster } = await import('../../cli/context/choose-cluster.js');
    const { showContext } = await import('../../cli/context/show-context.js');
    const { outputFormOf } = await import('../../cli/output-form.js');
    const cluster = await chooseCluster({ master: flags.master, context: args.context ?? flags.context }, process.env);
    await showContext(cluster, { form: outputFormOf(flags), origin: flags.origin }, process.env, openConsole());
  }
}
