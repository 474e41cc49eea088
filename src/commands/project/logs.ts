import { BaseCommand } from '../../cli/base-command.js';
import { Args } from '../../cli/oclif.js';
import { logFlags, projectArgs, servicesFlags } from '../../cli/shared/args/services-flags.js';

export default class ProjectLogs extends BaseCommand {
  static override summary = "Print the logs of a project's services, labelling each line with its service.";
  static override description = [
    'Prints the running tasks of each app, or else its last task, and the latest run of each job. With -f, the',
    'lines of all services are interleaved as they arrive, and new tasks are followed too.',
  ].join('\n');
  static override examples = ['mesoctl project logs -f shop', 'mesoctl project logs shop web worker --tail 50'];
  static override usage = 'PROJECT [SERVICE...] [flags]';
  static override helpExtras = {
    next: 'mesoctl project show PROJECT',
    exits: '3 no such project or service, or no task has run · 5 no built-in scheduler · 130 Ctrl-C',
  };
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { ...projectArgs, service: Args.string({ description: 'services to print (default: all)' }) };
  static override flags = logFlags;

  async run(): Promise<void> {
    const { args, argv, flags } = await this.parse(ProjectLogs);
    const { showProjectLogs } = await import('../../cli/workloads/project/project-logs.js');
    // The first argument may also be PROJECT/SERVICE.
    const [, project] = /^([^/]+)\/[^/]+$/.exec(args.project) ?? [];
    const services = argv.slice(project === undefined ? 1 : 0).map(String);
    process.exitCode = await showProjectLogs(project ?? args.project, services, flags);
  }
}
