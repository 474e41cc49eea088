/** Base class of the commands that send one action to a project, which differ only in that action and their help text. */
import { BaseCommand } from '../../base-command.js';
import { projectArgs, releaseFlags, servicesFlags } from '../../shared/args/services-flags.js';

export abstract class ProjectActionCommand extends BaseCommand {
  static override helpExtras = {
    next: 'mesoctl project show PROJECT · mesoctl project history PROJECT',
    exits:
      '1 the release failed · 3 no such project · 5 no built-in scheduler · 6 refused in the current state · 7 not done within --timeout (the release continues)',
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override args = projectArgs;
  static override flags: Pick<typeof releaseFlags, 'detach' | 'timeout'> = releaseFlags;

  protected abstract readonly action: 'promote' | 'abort' | 'restart' | 'stop' | 'start';

  async run(): Promise<void> {
    // Passes `args` explicitly, because oclif ignores argument definitions inherited from a base class.
    const { baseFlags, flags: own } = this.ctor as typeof ProjectActionCommand;
    const { args, flags } = await this.parse({ args: projectArgs, baseFlags, flags: own });
    const { actOnProject } = await import('./change-project.js');
    const force = 'force' in flags && flags.force === true ? { force: true } : {};
    const accepted =
      'accept-data-risk' in flags && flags['accept-data-risk'] === true ? { accept_data_risk: true } : {};
    process.exitCode = await actOnProject(
      { kind: 'project', name: args.project, action: this.action, ...force, ...accepted },
      flags,
    );
  }
}
