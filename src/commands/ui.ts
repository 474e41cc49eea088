import { BaseCommand } from '../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../cli/shared/args/client-flags.js';

export default class Ui extends BaseCommand {
  static override summary = 'Print the web UI URL; in a secured cluster it is a one-time login link.';
  static override examples = [
    'mesoctl ui',
    'xdg-open "$(mesoctl ui)"                             open it in a browser',
  ];
  static override helpExtras = {
    next: 'mesoctl top          the same in a terminal',
    exits: '4 login required · 5 no master · 7 no response within --timeout',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { output: showFlags.output };

  async run(): Promise<void> {
    const { flags } = await this.parse(Ui);
    const { runWebUiCommand } = await import('../cli/inspect/show/print-web-ui.js');
    await runWebUiCommand(flags);
  }
}
