import { userArgs } from '../../cli/access/account/account-flags.js';
import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, confirmationFlags } from '../../cli/shared/args/client-flags.js';

export default class UserDelete extends BaseCommand {
  static override summary = 'Delete a user and all their tokens, after confirmation.';
  static override description =
    "The user's runs, schedules and apps continue, and the runs keep the user's run limits.";
  static override examples = ['mesoctl user delete ann', 'mesoctl user delete ann --yes'];
  static override helpExtras = {
    next: 'mesoctl user list',
    exits:
      '1 confirmation declined · 2 cannot prompt for confirmation · 3 no such user · 4 admin required · 5 no leader · 8 outcome unknown',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = userArgs;
  static override flags = confirmationFlags;

  async run(): Promise<void> {
    const { args, flags } = await this.parse(UserDelete);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { deleteUser } = await import('../../cli/access/account/users.js');
    const { reportLeftWork } = await import('../../cli/workloads/job/left-work.js');
    const { confirm, yes } = flags;
    const options = { name: args.user, confirm, yes, noInput: flags['no-input'] };
    process.exitCode = await withSession(flags, async (session) => {
      const status = await deleteUser(options, session);
      if (status === 0) await reportLeftWork(args.user, flags, session);
      return status;
    });
  }
}
