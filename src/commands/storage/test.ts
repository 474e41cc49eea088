import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { servicesFlags } from '../../cli/shared/args/services-flags.js';
import { storageClassArgs } from '../../cli/workloads/storage/storage-flags.js';

export default class StorageTest extends BaseCommand {
  static override summary = 'Try a storage class on a scratch volume, and find out whether it cuts off a writer.';
  static override description = [
    'Creates a volume, writes to it, moves it to a second agent, reads it, and doubles its size. Then it detaches the',
    'volume beneath its writer. The class fences if it refuses a second attachment, and no later write succeeds or',
    'reaches the next agent. Automatic failover needs that result. The volume is deleted afterwards.',
  ].join('\n');
  static override examples = ['mesoctl storage test cloud', 'mesoctl storage test cloud --size 10G'];
  static override helpExtras = {
    next: 'mesoctl storage set CLASS --failover auto',
    exits:
      '0 the test has a result, whether or not the class fences · 3 no such class · 4 admin required · 6 a step failed, or another test is running · 7 a step did not finish in time',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = storageClassArgs;
  static override flags = {
    size: Flags.string({ summary: 'initial size of the scratch volume', helpValue: 'SIZE', default: '1G' }),
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(StorageTest);
    const { testStorageClass } = await import('../../cli/workloads/storage/storage-test.js');
    process.exitCode = await testStorageClass(args.class, flags);
  }
}
