import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { longTimeoutFlags } from '../../cli/shared/args/client-flags.js';

export default class SecurityRotate extends BaseCommand {
  static override summary = 'Rotate the cluster CA and node certificates without dropping connections.';
  static override description = [
    'Both CAs are trusted until --finish. Nodes still offline by then must rejoin with a new token; join tokens',
    'expire with their CA. Logins and other clients keep working, because the old CA cross-signs the new one until',
    'its own certificate expires. If the old key may be compromised, use --distrust: clients that trust only the',
    'old CA can then no longer connect. Secrets are re-encrypted with a new key; --finish waits for that.',
  ].join('\n');
  static override examples = [
    'mesoctl security rotate --wait',
    'mesoctl security rotate --finish                      stop trusting the old CA',
    'mesoctl security rotate --wait --distrust             clients must be given the new CA',
  ];
  static override helpExtras = {
    next: 'mesoctl security show',
    exits: '4 admin required · 5 no leader · 6 authentication is disabled · 7 some nodes were not updated in time',
  };
  static override changes = true as const;
  static override baseFlags = longTimeoutFlags;
  static override flags = {
    wait: Flags.boolean({ summary: 'wait until all connected nodes have the new CA', default: false }),
    finish: Flags.boolean({
      summary: 'stop trusting old CAs',
      default: false,
      exclusive: ['wait', 'distrust'],
    }),
    distrust: Flags.boolean({ summary: 'do not cross-sign the new CA with the old CA', default: false }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityRotate);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { rotateClusterCa } = await import('../../cli/access/security/cluster-nodes.js');
    await withSession(flags, (session) => rotateClusterCa(flags, session));
  }
}
