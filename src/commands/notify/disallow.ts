import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class NotifyDisallow extends BaseCommand {
  static override summary = 'Remove an allowed destination, so that deliveries to it fail.';
  static override examples = ['mesoctl notify disallow hooks.slack.com:443'];
  static override helpExtras = {
    next: 'mesoctl notify list',
    exits: '3 not in the list · 4 admin required · 5 no leader',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = {
    destination: Args.string({ description: 'HOST:PORT, ADDRESS:PORT or NETWORK/BITS:PORT', required: true }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NotifyDisallow);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { setDestination } = await import('../../cli/inspect/notify/receivers.js');
    await withSession(flags, (session) => setDestination({ ...args, allowed: false }, flags, session));
  }
}
