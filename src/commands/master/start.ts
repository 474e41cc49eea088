import { BaseCommand } from '../../cli/base-command.js';
import { buildOclifFlags, extractMesosOnlyFlags, pickCommandLineFlags } from '../../cli/cluster/daemon/daemon-flags.js';
import { MASTER_FLAGS } from '../../daemon/config/master-flags.js';
import { UNIMPLEMENTED_MASTER_FLAGS } from '../../daemon/config/mesos-flags.js';

export default class MasterStart extends BaseCommand {
  static override summary = 'Start a master, which offers agent resources to frameworks.';
  static override examples = [
    'mesoctl master start                                 on this machine, port 5050',
    'mesoctl master start --port 0 --ready-file master.json',
    'mesoctl master start --ip 10.0.0.5                   accept remote clients, with authentication',
  ];
  static override helpExtras = {
    commonFlags: ['ip', 'port', 'work-dir', 'cluster', 'name', 'peers', 'join', 'token', 'dns-port', 'config'],
    next: 'mesoctl agent join 127.0.0.1:5050 · mesoctl task launch -- echo hello',
    exits:
      '1 cannot start now (port in use, directory locked) · 2 bad flag · 78 permanent failure (data of a newer version, damaged)',
    files: {
      '/var/lib/mesoctl/master': 'work directory for root: persistent state; locked while a master runs',
      '~/.local/state/mesoctl/master': 'work directory for other users',
    },
  };
  static override flags = buildOclifFlags(MASTER_FLAGS);

  async run(): Promise<void> {
    const { words, mesosFlags } = extractMesosOnlyFlags(this.argv, MASTER_FLAGS, UNIMPLEMENTED_MASTER_FLAGS);
    this.argv = words;
    const { flags } = await this.parse(MasterStart);
    const { runMaster } = await import('../../cli/cluster/daemon/run-master.js');
    await runMaster(
      {
        flags: { ...mesosFlags, ...pickCommandLineFlags(MASTER_FLAGS, flags) },
        env: process.env,
        configFile: flags.config,
      },
      flags.debug,
    );
  }
}
