import { BaseCommand } from '../../cli/base-command.js';
import { queryFlags, questionFlags } from '../../cli/client-flags.js';
import { keyArgs, revisionFlag } from '../../cli/store/store-flags.js';

/** Stores stdin as the value of a key. */
export default class StoreSet extends BaseCommand {
  static override summary = 'Give a key what stdin holds as its value, byte for byte: 256 KiB at most.';
  static override description = 'The namespace "services", where apps and jobs are kept, is changed after a question.';
  static override examples = [
    'mesoctl store set chronos job/report < report.json',
    'mesoctl store set chronos job/report --if-revision 41 < report.json   unless it has changed since',
    'hostname | mesoctl store set mine first --if-revision 0               unless it is there',
  ];
  static override helpExtras = {
    next: 'mesoctl store show NAMESPACE KEY',
    exits:
      "1 the answer was no · 4 the namespace is somebody else's · 5 no leader · 6 another revision, or the store is full · 7 too many writes · 8 outcome unknown",
  };
  static override changes = true as const;
  static override baseFlags = queryFlags;
  static override args = keyArgs;
  static override flags = { ...revisionFlag, ...questionFlags };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StoreSet);
    const { withSession } = await import('../../cli/cluster/session.js');
    const { setValue } = await import('../../cli/store/change-store.js');
    process.exitCode = await withSession(flags, (session) => setValue(args, process.stdin, flags, session));
  }
}
