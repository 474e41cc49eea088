import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class SecurityShow extends BaseCommand {
  static override summary = 'Show a secured cluster: CAs, nodes, and clients without TLS or credentials.';
  static override examples = [
    'mesoctl security show',
    'mesoctl security show -o name                         SHA-256 fingerprints of the CAs, newest first',
  ];
  static override helpExtras = {
    next: 'mesoctl security rotate · mesoctl security revoke NODE',
    exits: '4 admin required · 5 no master · 6 authentication is disabled',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityShow);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { showSecurity } = await import('../../cli/access/security/cluster-nodes.js');
    await withSession(flags, (session) => showSecurity(resolveOutputFormat(flags), session));
  }
}
