import { BaseCommand } from '../../cli/base-command.js';
import { patientFlags } from '../../cli/client-flags.js';
import { Flags } from '../../cli/oclif.js';

/** Rotates the cluster's CA. */
export default class SecurityRotate extends BaseCommand {
  static override summary =
    'Give a cluster a new authority, in place: nodes get new certificates and no connection ends.';
  static override description = [
    'Both authorities count until --finish. Nodes that are away for longer join again with a new token; join tokens end with the authority that',
    'they name. Logins and other clients go on: the old authority vouches for the new one, for as long as its own certificate is valid. If others may',
    'know its key, say --distrust: whoever knows only the old one is refused then.',
  ].join('\n');
  static override examples = [
    'mesoctl security rotate --wait',
    'mesoctl security rotate --finish                      the old one counts no more',
    'mesoctl security rotate --wait --distrust             clients must be told of the new one',
  ];
  static override helpExtras = {
    next: 'mesoctl security show',
    exits: '4 that takes an admin · 5 no leader · 6 the cluster is open · 7 some nodes did not hear of it in time',
  };
  static override changes = true as const;
  static override baseFlags = patientFlags;
  static override flags = {
    wait: Flags.boolean({ summary: 'until all connected nodes know the new one', default: false }),
    finish: Flags.boolean({
      summary: 'old authorities count no more',
      default: false,
      exclusive: ['wait', 'distrust'],
    }),
    distrust: Flags.boolean({ summary: 'the old one does not vouch for the new one to clients', default: false }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(SecurityRotate);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { rotateAuthority } = await import('../../cli/security/cluster-nodes.js');
    await withSession(flags, (session) => rotateAuthority(flags, session));
  }
}
