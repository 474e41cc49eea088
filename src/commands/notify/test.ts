import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class NotifyTest extends BaseCommand {
  static override summary = 'Make the leader send a test message to a receiver.';
  static override examples = ['mesoctl notify test chat'];
  static override helpExtras = {
    next: 'mesoctl notify list',
    exits: '3 no such receiver · 4 not your role · 5 no leader · 6 not delivered',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = { name: Args.string({ description: 'name of the receiver', required: true }) };
  static override flags = { role: Flags.string({ summary: 'its role, if several have the name', helpValue: 'ROLE' }) };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NotifyTest);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { testReceiver } = await import('../../cli/inspect/notify/receivers.js');
    await withSession(flags, (session) => testReceiver(args.name, flags, session));
  }
}
