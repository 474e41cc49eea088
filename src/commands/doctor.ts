import { BaseCommand } from '../cli/base-command.js';
import { Flags } from '../cli/oclif.js';

export default class Doctor extends BaseCommand {
  static override summary = "Check this machine's support for each isolator, and suggest fixes.";
  static override examples = [
    'mesoctl doctor',
    'mesoctl doctor --docker-socket /var/run/docker.sock',
    'mesoctl doctor --json | jq \'.rows[] | select(.state != "ok")\'',
  ];
  static override helpExtras = {
    next: 'mesoctl agent join 127.0.0.1:5050',
    exits: '0 even if features are missing · 1 no task can be run here',
  };
  static override flags = {
    'docker-socket': Flags.string({
      summary: 'also check the Docker daemon at this socket, as an agent with --containerizers=docker would',
      helpValue: 'PATH',
    }),
    'csi-plugin-config-dir': Flags.string({
      summary: 'also check the CSI plugins that the files in this directory define',
      helpValue: 'PATH',
    }),
    json: Flags.boolean({ summary: 'print output and errors as JSON', helpGroup: 'GLOBAL' }),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Doctor);
    const { diagnose } = await import('../runtime/doctor/diagnose.js');
    const report = await diagnose({
      dockerSocket: flags['docker-socket'],
      csiPluginConfigDir: flags['csi-plugin-config-dir'],
    });
    if (flags.json) process.stdout.write(`${JSON.stringify(report, null, 2)}\n`);
    else {
      const { formatDoctorReport } = await import('../cli/shared/output/doctor-text.js');
      process.stdout.write(formatDoctorReport(report, process.stdout));
    }
    if (report.isolation.length === 0) process.exitCode = 1;
  }
}
