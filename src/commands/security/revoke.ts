import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, confirmationFlags } from '../../cli/shared/args/client-flags.js';

export default class SecurityRevoke extends BaseCommand {
  static override summary = "Revoke a machine's certificate and disconnect it immediately.";
  static override examples = [
    'mesoctl security revoke node-17',
    'mesoctl security revoke 4c1f0b6e-7d0e-4f5e-9a52-0c5a3c1b2d3e --yes',
  ];
  static override helpExtras = {
    next: 'mesoctl security show · mesoctl token create --join agent',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such node · 4 admin required · 5 no leader · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = {
    node: Args.string({ description: 'hostname, agent ID, or node ID from "security show"', required: true }),
  };
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(SecurityRevoke);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { revokeNode } = await import('../../cli/access/security/cluster-nodes.js');
    const { confirm, yes } = flags;
    const options = { reference: args.node, confirm, yes, noInput: flags['no-input'] };
    process.exitCode = await withSession(flags, (session) => revokeNode(options, session));
  }
}
