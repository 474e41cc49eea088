import { BaseCommand } from '../../cli/base-command.js';
import { Args, Flags } from '../../cli/oclif.js';
import { clientFlagsWithTimeout, taskArgs } from '../../cli/shared/args/client-flags.js';

export default class TaskForward extends BaseCommand {
  static override summary = 'Forward local ports to a running task.';
  static override description = [
    'PORT is a name, or a TCP port on localhost inside the task. The command listens on 127.0.0.1, by default on',
    'the same number. It needs the permission of task exec.',
  ].join('\n');
  static override examples = ['mesoctl task forward notebook 8888', 'mesoctl task forward train 16006:6006'];
  static override usage = 'TASK [LOCAL:]PORT... [flags]';
  static override helpExtras = {
    next: 'mesoctl task logs -f TASK',
    exits: '1 the local port is in use · 3 no such task, or ambiguous · 4 not allowed · 6 not running · 130 Ctrl-C',
  };
  static override changes = true as const;
  static override baseFlags = clientFlagsWithTimeout;
  static override strict = false;
  static override args = {
    ...taskArgs,
    port: Args.string({ description: 'PORT, or LOCAL:PORT; a LOCAL of 0 picks a free port', required: true }),
  };
  static override flags = {
    framework: Flags.string({ summary: 'the framework that the task belongs to', helpValue: 'FRAMEWORK' }),
  };

  async run(): Promise<void> {
    const { args, argv, flags } = await this.parse(TaskForward);
    const { withSession } = await import('../../cli/shared/sessions/session.js');
    const { forwardPorts, parseForwardedPort } = await import('../../cli/workloads/task/forward-ports.js');
    const { findContainer } = await import('../../cli/workloads/task/task-container.js');
    const ports = argv.slice(1).map(String).map(parseForwardedPort);
    const { withRunningTaskOfRun } = await import('../../cli/workloads/job/task-of-run.js');
    process.exitCode = await withRunningTaskOfRun(args.task, flags, (reference) =>
      withSession(flags, async (session) => {
        const task = await findContainer({ reference, framework: flags.framework }, session);
        return forwardPorts(ports, () => Promise.resolve(task), session);
      }),
    );
  }
}
