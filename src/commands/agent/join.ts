import { BaseCommand } from '../../cli/base-command.js';
import { buildOclifFlags, extractMesosOnlyFlags, pickCommandLineFlags } from '../../cli/cluster/daemon/daemon-flags.js';
import { Args } from '../../cli/oclif.js';
import { AGENT_FLAGS } from '../../daemon/config/agent-flags.js';
import { UNIMPLEMENTED_AGENT_FLAGS } from '../../daemon/config/mesos-flags.js';

export default class AgentJoin extends BaseCommand {
  static override summary = 'Start an agent on this machine and join a cluster to run tasks in containers.';
  static override examples = [
    'mesoctl agent join 127.0.0.1:5050',
    'mesoctl agent join m1:5050 --token mcj_...               secured cluster; token needed only once',
    'mesoctl agent join m1:5050,m2:5050,m3:5050 --attributes rack:b2',
    'mesoctl agent join m1:5050 --resources "cpus:2;mem:4096" --port 5052 --work-dir /srv/agent2',
  ];
  static override helpExtras = {
    commonFlags: [
      'ip',
      'port',
      'work-dir',
      'token',
      'hostname',
      'resources',
      'attributes',
      'containerizers',
      'isolation',
      'config',
    ],
    next: 'mesoctl doctor · mesoctl task launch -- echo hello',
    exits:
      '1 cannot start now (port in use, directory locked) · 78 permanent failure (isolation missing, newer data) · 2 bad flag. SIGTERM leaves tasks running, SIGUSR2 stops them, SIGUSR1 also unregisters',
    files: {
      '/var/lib/mesoctl/agent': 'work directory for root: sandboxes and persistent state; locked while an agent runs',
      '~/.local/state/mesoctl/agent': 'work directory for other users',
      '/run/mesoctl, /dev/shm/mesoctl':
        'for root, if on tmpfs: state of running containers; do not remove while tasks run',
    },
  };
  static override args = {
    masters: Args.string({
      description: 'HOST:PORT[,HOST:PORT...] of the masters, not a context (also: --master, MESOS_MASTER)',
    }),
  };
  static override flags = buildOclifFlags(AGENT_FLAGS);

  async run(): Promise<void> {
    const { words, mesosFlags } = extractMesosOnlyFlags(this.argv, AGENT_FLAGS, UNIMPLEMENTED_AGENT_FLAGS);
    this.argv = words;
    const { args, flags } = await this.parse(AgentJoin);
    const given = { ...mesosFlags, ...pickCommandLineFlags(AGENT_FLAGS, flags) };
    const { runAgent } = await import('../../cli/cluster/daemon/run-agent.js');
    await runAgent(
      { flags: { ...given, master: args.masters ?? given.master }, env: process.env, configFile: flags.config },
      flags.debug,
    );
  }
}
