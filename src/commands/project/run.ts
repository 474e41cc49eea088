import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { projectArgs, servicesFlags } from '../../cli/shared/args/services-flags.js';
import { jobFlags, newRunFlags } from '../../cli/workloads/job/job-flags.js';

export default class ProjectRun extends BaseCommand {
  static override summary = "Run a command in a new container with a service's definition, and exit with its status.";
  static override description = [
    "The container has the service's deployed image, variables, secrets, files, scope and shared volumes, but not its",
    "ports, check or per-instance volumes. COMMAND is passed to the image's entrypoint, if it has one. Unless it is",
    'detached, the run stops when this command exits. Its temporary job is deleted 30 days later.',
  ].join('\n');
  static override examples = [
    'mesoctl project run shop web -- flask report',
    'mesoctl project run shop/db -- psql -h db -U postgres < dump.sql',
    'mesoctl project run shop worker --entrypoint sh',
  ];
  static override usage = 'PROJECT SERVICE [flags] -- COMMAND [ARG...]';
  static override helpExtras = {
    next: 'mesoctl job logs RUN · mesoctl job stop RUN',
    exits:
      "the command's exit status · 128+n killed by signal n · 1 could not be started · 3 no such project or service · 5 no built-in scheduler · 6 refused in the current state · 7 not placed within a given --timeout · 125 output is missing",
  };
  static override changes = true as const;
  static override baseFlags = servicesFlags;
  static override strict = false;
  static override args = { ...projectArgs, service: Args.string({ description: 'SERVICE, or PROJECT/SERVICE' }) };
  static override flags = {
    ...newRunFlags,
    env: jobFlags.env,
    entrypoint: Flags.string({
      summary: "replace the image's entrypoint: 'sh -c'; '' removes it",
      helpValue: 'PROGRAM',
    }),
    interactive: Flags.boolean({ char: 'i', summary: 'pass stdin to the command (default)', allowNo: true }),
    tty: Flags.boolean({ char: 't', summary: 'allocate a terminal (default on a terminal)', allowNo: true }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { argv, flags, metadata } = await this.parse(ProjectRun, [...before]);
    const { runInService } = await import('../../cli/workloads/project/run-in-service.js');
    const waitsWithoutLimit = metadata.flags.timeout?.setFromDefault === true;
    process.exitCode = await runInService(argv.map(String), after ?? [], { ...flags, waitsWithoutLimit });
  }
}
