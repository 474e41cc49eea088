import { BaseCommand } from '../cli/base-command.js';
import { queryFlags, showFlags } from '../cli/client-flags.js';

/** Prints the URL of the web UI. */
export default class Ui extends BaseCommand {
  static override summary = 'Print an address of the web UI; in a secured cluster it signs a browser in as you, once.';
  static override examples = ['mesoctl ui', 'xdg-open "$(mesoctl ui)"                             open it at once'];
  static override helpExtras = {
    next: 'mesoctl top          the same in a terminal',
    exits: '4 you have to log in first · 5 no master · 7 no answer within --timeout',
  };
  static override baseFlags = queryFlags;
  static override flags = { output: showFlags.output };

  async run(): Promise<void> {
    const { flags } = await this.parse(Ui);
    const { findWebUi } = await import('../cli/show/print-web-ui.js');
    await findWebUi(flags);
  }
}
