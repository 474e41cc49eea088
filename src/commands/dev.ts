import { BaseCommand } from '../cli/base-command.js';
import { Flags } from '../cli/oclif.js';
import { splitAtDoubleDash } from '../cli/shared/args/arguments.js';
import { loadTaskInputFromFlags, taskFlags } from '../cli/workloads/launch/request/task-flags.js';

export default class Dev extends BaseCommand {
  static override summary = 'Run a local development cluster for one command, or until Ctrl-C.';
  static override description = [
    'The master and agents run in a temporary directory with the strongest available isolation; stderr lists what',
    'is enabled and missing. Works without root, with less isolation. Cleans up on exit. A killed master is',
    'replaced by a new leader at the same address; killed agents restart after 10 seconds.',
  ].join('\n');
  static override examples = [
    "mesoctl dev -- sh -c 'echo hello from $(hostname)'    run a task and exit with its status",
    'mesoctl dev --agents 3                                stay up until Ctrl-C, master on port 5050',
    'mesoctl dev --mem 64 -- tail /dev/zero                with a memory limit (requires cgroup v2)',
    'mesoctl dev --local -- ./my-test                      test a scheduler against MESOS_MASTER',
    'mesoctl dev --agents 3 --local --fault leader@10s,agent@20s,rescind@5s -- ./my-test',
  ];
  static override usage = '[flags] [-- COMMAND [ARG...]]';
  static override helpExtras = {
    commonFlags: ['agents', 'port', 'local', 'services', 'image', 'cpus', 'mem', 'env'],
    next: 'mesoctl task launch -- echo hello · mesoctl doctor',
    exits: "the task's exit status · 128+n killed by signal n · 125 could not be run",
    files: { '/tmp/mesoctl-dev-*': 'temporary directory; left behind only after SIGKILL' },
  };
  static override flags = {
    agents: Flags.integer({
      summary: 'number of agents (1)',
      helpValue: 'N',
      default: 1,
      min: 1,
      max: 100,
    }),
    port: Flags.integer({
      summary: 'master port (5050; any free port if a command is given)',
      helpValue: 'PORT',
      min: 0,
      max: 65535,
    }),
    local: Flags.boolean({
      summary: 'run the command locally instead of as a task, with MESOS_MASTER set',
    }),
    fault: Flags.string({
      summary: 'kill the leader or an agent, or rescind all offers, at these times: leader@10s,agent@20s,rescind@5s',
      helpValue: 'FAULT@TIME,...',
    }),
    services: Flags.boolean({
      summary: 'run apps and jobs, with the Marathon API on port 8080 (without a command)',
      allowNo: true,
    }),
    'dns-port': Flags.integer({
      summary: 'serve DNS for apps and jobs on this port: web.marathon.mesos',
      helpValue: 'PORT',
      min: 1,
      max: 65535,
    }),
    'docker-socket': Flags.string({
      summary: 'Docker daemon socket for tasks that request Docker containers: /var/run/docker.sock',
      helpValue: 'PATH',
    }),
    'docker-registry': Flags.string({
      summary:
        'source of images whose names have no registry: a URL, or an absolute directory of archives (Docker Hub)',
      helpValue: 'URL|DIR',
    }),
    'csi-plugin-config-dir': Flags.string({
      summary: 'directory with a JSON file for each CSI plugin, for the master and the first agent',
      helpValue: 'PATH',
    }),
    'private-ports': Flags.boolean({
      summary: 'filter private ports (on); turn it off for a kernel that cannot, such as that of WSL2',
      allowNo: true,
    }),
    ...taskFlags,
  };

  async run(): Promise<void> {
    const { before, after } = splitAtDoubleDash(this.argv);
    const { flags } = await this.parse(Dev, [...before]);
    const { agents, port, debug, local, fault: faults, services } = flags;
    const { runDev } = await import('../cli/tools/dev/run-dev.js');
    const hasTask = after !== undefined || flags.image !== undefined;
    const input = hasTask ? { ...(await loadTaskInputFromFlags(flags, after ?? [])), role: '*' } : undefined;
    process.exitCode = await runDev(input, {
      agents,
      port,
      debug,
      local,
      faults,
      services,
      dnsPort: flags['dns-port'],
      dockerSocket: flags['docker-socket'],
      dockerRegistry: flags['docker-registry'],
      csiPluginConfigDir: flags['csi-plugin-config-dir'],
      enforcesPrivatePorts: flags['private-ports'],
      fitTimeoutMs: 30_000,
    });
  }
}
