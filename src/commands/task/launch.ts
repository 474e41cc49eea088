import { BaseCommand } from '../../cli/base-command.js';
import { Flags } from '../../cli/oclif.js';
import { splitAtDoubleDash } from '../../cli/shared/args/arguments.js';
import { clientFlags } from '../../cli/shared/args/client-flags.js';
import { loadTaskInputFromFlags, taskFlags, whereFlag } from '../../cli/workloads/launch/request/task-flags.js';
import { taskSecretFlags } from '../../cli/workloads/secret/secret-flags.js';

export default class TaskLaunch extends BaseCommand {
  static override summary = 'Run a command as a task, print its output, and exit with its status.';
  static override description = [
    'Multiple arguments after -- are executed directly. A single argument that contains spaces is run by sh. Ctrl-C',
    'kills the task and waits for it; a second Ctrl-C exits immediately. With --image, the arguments bypass the',
    "image's ENTRYPOINT unless you add --args.",
  ].join('\n');
  static override examples = [
    'mesoctl task launch -- echo hello',
    "mesoctl task launch --cpus 2 --mem 1G --name train -- 'python3 train.py | tee log'",
    'mesoctl task launch --image alpine:3.20 -it -- sh',
    'mesoctl task launch --image redis:7 --args -- --maxmemory 100mb',
    'mesoctl task launch --runtime docker --image nginx --publish 80 -d',
    'mesoctl task launch --volume /srv/models:models:ro -- ls models',
    'mesoctl task launch --uri https://example.com/app-1.2.tgz,cache -- app-1.2/bin/run',
    'mesoctl task launch --env MODE=fast --role web --detach -- python3 -m http.server',
    'mesoctl task launch --file group.yaml',
    'mesoctl task launch -d --health-http 8000/ -- python3 -m http.server 8000',
  ];
  static override usage = '[flags] -- COMMAND [ARG...]';
  static override helpExtras = {
    commonFlags: ['image', 'cpus', 'mem', 'gpus', 'env', 'name', 'instances', 'detach', 'interactive', 'tty'],
    exits:
      "the task's exit status · 128+n killed by signal n · 125 could not be run · 5 no master · 7 no agent fits within --timeout",
  };
  static override changes = true as const;
  static override baseFlags = clientFlags;
  static override flags = {
    ...taskFlags,
    ...taskSecretFlags(),
    file: Flags.string({
      char: 'f',
      summary: 'task, task list or task group in mesos-execute format; JSON or YAML, - for stdin',
      helpValue: 'FILE',
    }),
    role: Flags.string({
      summary: "role to allocate from (*, or your account's default)",
      helpValue: 'ROLE',
      default: '*',
    }),
    where: whereFlag,
    gpus: Flags.integer({ summary: 'number of dedicated GPUs', helpValue: 'N', min: 0, max: 1000 }),
    revocable: Flags.boolean({ summary: 'use revocable CPU and memory; the task is killed if they are reclaimed' }),
    instances: Flags.integer({
      summary: 'launch N copies, NAME.1 to NAME.N, each with its number in MESOCTL_INSTANCE',
      helpValue: 'N',
      min: 1,
      max: 100,
    }),
    detach: Flags.boolean({ char: 'd', summary: 'print the task ID and exit once the task is running' }),
    interactive: Flags.boolean({ char: 'i', summary: 'pass stdin to the command' }),
    tty: Flags.boolean({ char: 't', summary: 'allocate a terminal; combine with -d for task attach' }),
    timeout: Flags.string({
      summary: 'stop waiting for a suitable agent after this time; to kill a task that runs too long, use --kill-after',
      helpValue: 'DURATION',
      default: '5mins',
    }),
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { flags } = await this.parse(TaskLaunch, [...before]);
    const { launchTasksFromFile, launchTask } = await import('../../cli/workloads/launch/launch-task.js');
    if (flags.file !== undefined) {
      process.exitCode = await launchTasksFromFile({ path: flags.file, role: flags.role, words: after, flags }, flags);
      return;
    }
    const input = await loadTaskInputFromFlags(flags, after ?? []);
    const { getTerminalEnvVars } = await import('../../cli/workloads/task/local-terminal.js');
    const terminal = Object.entries(flags.tty ? getTerminalEnvVars() : {}).map(([name, value]) => `${name}=${value}`);
    const request = { ...input, env: [...terminal, ...input.env], role: flags.role };
    process.exitCode = await launchTask(request, flags, async (resolved) => {
      const { launchAsRun } = await import('../../cli/workloads/job/launch-as-run.js');
      return launchAsRun(resolved, flags);
    });
  }
}
