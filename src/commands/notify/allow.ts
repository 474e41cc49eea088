import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout } from '../../cli/shared/args/client-flags.js';

export default class NotifyAllow extends BaseCommand {
  static override summary = 'Allow the masters to send notifications to a host or network.';
  static override description = [
    'A host name allows only its public addresses. For a private, loopback or link-local address,',
    'allow the address or its network. All teams can then post to it.',
  ].join('\n');
  static override examples = ['mesoctl notify allow hooks.slack.com:443', 'mesoctl notify allow 10.0.8.0/24:9093'];
  static override helpExtras = {
    next: 'mesoctl notify add --help',
    exits: '4 admin required · 5 no leader · 6 a master is too old',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = {
    destination: Args.string({ description: 'HOST:PORT, ADDRESS:PORT or NETWORK/BITS:PORT', required: true }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(NotifyAllow);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { setDestination } = await import('../../cli/inspect/notify/receivers.js');
    await withSession(flags, (session) => setDestination({ ...args, allowed: true }, flags, session));
  }
}
