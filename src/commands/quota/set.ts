import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, confirmAndDryRunFlags } from '../../cli/shared/args/client-flags.js';
import { normalizeTimeLimit } from '../../cli/shared/args/parse-time.js';

const amounts = { helpValue: 'NAME=AMOUNT,...', multiple: true, multipleNonGreedy: true } as const;
const timeLimit = { helpValue: 'DURATION|none', parse: normalizeTimeLimit };

export default class QuotaSet extends BaseCommand {
  static override summary = 'Set resource guarantees and limits for a role and its descendants.';
  static override description = [
    "Omitted resources are unchanged; NAME=none removes a value. A role's guarantee must cover the sum of its",
    "children's, and no role may exceed an ancestor's limit. Only preemptible tasks are killed for a guarantee.",
  ].join('\n');
  static override examples = [
    'mesoctl quota set eng --guarantee cpus=8,mem=16G --limit cpus=16,mem=32G',
    'mesoctl quota set eng/web --limit cpus=4 --dry-run   validate without applying',
    'mesoctl quota set eng --limit mem=none               remove the memory limit',
    'mesoctl quota set spark --preemptible                let claims kill the tasks of spark',
    'mesoctl quota set ml --account-limit gpus=4 --max-kill-after 2d',
  ];
  static override helpExtras = {
    next: 'mesoctl quota list · mesoctl quota remove ROLE · mesoctl why role ROLE',
    exits: '2 invalid amount · 5 no leader · 6 conflicts with other quotas, usage or capacity · 8 outcome unknown',
  };
  static override changes = 'unless --dry-run' as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override args = {
    role: Args.string({ description: 'role name, such as eng or eng/web', required: true }),
  };
  static override flags = {
    guarantee: Flags.string({ summary: 'guaranteed resources: cpus=8,mem=16G', ...amounts }),
    limit: Flags.string({ summary: 'maximum resources', ...amounts }),
    preemptible: Flags.boolean({ summary: "allow all of the role's tasks to be preempted", allowNo: true }),
    'max-priority': Flags.string({ summary: 'highest priority of runs and apps', helpValue: 'N|none' }),
    'default-kill-after': Flags.string({ summary: 'time limit of runs that set none', ...timeLimit }),
    'max-kill-after': Flags.string({ summary: 'longest time limit of runs', ...timeLimit }),
    'account-limit': Flags.string({ summary: "maximum resources of each account's runs", ...amounts }),
    'runs-only': Flags.boolean({
      summary: "queue a bound account's task launch as a run, and refuse its own frameworks",
      allowNo: true,
    }),
    account: Flags.string({
      summary: 'set the run limits for this account only',
      helpValue: 'NAME',
      exclusive: ['guarantee', 'limit', 'preemptible'],
    }),
    force: Flags.boolean({
      summary: 'allow a limit below current usage, or guarantees above cluster capacity',
      default: false,
    }),
    'dry-run': confirmAndDryRunFlags['dry-run'],
  };

  async run(): Promise<void> {
    const { args, flags } = await this.parse(QuotaSet);
    const { runSetQuota } = await import('../../cli/cluster/quota/run-set-quota.js');
    await runSetQuota(args.role, flags);
  }
}
