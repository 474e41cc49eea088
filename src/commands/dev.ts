import { splitAtDoubleDash } from '../cli/arguments.js';
import { BaseCommand } from '../cli/base-command.js';
import { taskFlags, taskInputOf } from '../cli/launch/task-flags.js';
import { Flags } from '../cli/oclif.js';

/** Runs a temporary local cluster and cleans it up on exit. */
export default class Dev extends BaseCommand {
  static override summary = 'Run a whole cluster on this machine: for one command, or until Ctrl-C.';
  static override description = [
    'Master and agents live in a temporary directory and use the strongest isolation that the machine allows; stderr',
    'says which, and what is missing. Works without root, with less. When it ends, nothing stays behind.',
    'Killed masters are followed by a new leader at the same address, killed agents come back after 10 seconds.',
  ].join('\n');
  static override examples = [
    "mesoctl dev -- sh -c 'echo hello from $(hostname)'    run it as a task, exit as it does",
    'mesoctl dev --agents 3                                stay up until Ctrl-C, master on port 5050',
    'mesoctl dev --mem 64 -- tail /dev/zero                with a memory limit, where cgroup v2 has one',
    'mesoctl dev --local -- ./my-test                      a test of a scheduler: MESOS_MASTER says where',
    'mesoctl dev --agents 3 --local --fault leader@10s,agent@20s,rescind@5s -- ./my-test',
  ];
  static override usage = '[flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    next: 'mesoctl task launch -- echo hello · mesoctl doctor',
    exits: "the task's own · 128+n ended by signal n · 125 could not be run",
    files: { '/tmp/mesoctl-dev-*': 'its directory; stays behind only when it is killed with SIGKILL' },
  };
  static override flags = {
    agents: Flags.integer({
      summary: 'how many agents share the machine (1)',
      helpValue: 'N',
      default: 1,
      min: 1,
      max: 100,
    }),
    port: Flags.integer({
      summary: 'of the master (5050; with a command any free one)',
      helpValue: 'PORT',
      min: 0,
      max: 65535,
    }),
    local: Flags.boolean({
      summary: 'run the command here, not as a task, with MESOS_MASTER set',
    }),
    fault: Flags.string({
      summary: 'kill the leader or an agent, or rescind all offers, at these times: leader@10s,agent@20s,rescind@5s',
      helpValue: 'FAULT@TIME,...',
    }),
    services: Flags.boolean({
      summary: 'run apps and jobs, with the API of Marathon on port 8080 (without a command)',
      allowNo: true,
    }),
    'dns-port': Flags.integer({
      summary: 'answer DNS for apps and jobs on this port: web.marathon.mesos',
      helpValue: 'PORT',
      min: 1,
      max: 65535,
    }),
    'docker-socket': Flags.string({
      summary: 'of a Docker engine that makes containers for tasks which ask for one: /var/run/docker.sock',
      helpValue: 'PATH',
    }),
    ...taskFlags,
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { flags } = await this.parse(Dev, [...before]);
    const { agents, port, debug, local, fault: faults, services } = flags;
    const { runDev } = await import('../cli/run-dev.js');
    const hasTask = after !== undefined || flags.image !== undefined;
    const input = hasTask ? { ...(await taskInputOf(flags, after ?? [])), role: '*' } : undefined;
    process.exitCode = await runDev(input, {
      agents,
      port,
      debug,
      local,
      faults,
      services,
      dnsPort: flags['dns-port'],
      dockerSocket: flags['docker-socket'],
      fitTimeoutMs: 30_000,
    });
  }
}
