import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, showFlags } from '../../cli/shared/args/client-flags.js';

export default class UserList extends BaseCommand {
  static override summary = 'List the users of a secured cluster and their permissions.';
  static override examples = [
    'mesoctl user list',
    'mesoctl user list --json | jq \'.[] | select(.level == "admin") | .name\'',
  ];
  static override helpExtras = {
    next: 'mesoctl user create NAME · mesoctl token list',
    exits: '0 even if the list is empty · 4 admin required · 5 no master · 6 authentication is disabled',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = showFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(UserList);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { resolveOutputFormat } = await import('../../cli/shared/output/output-format.js');
    const { listUsers } = await import('../../cli/access/account/users.js');
    await withSession(flags, (session) => listUsers(resolveOutputFormat(flags), session));
  }
}
