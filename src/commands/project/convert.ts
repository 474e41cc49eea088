import { BaseCommand } from '../../cli/base-command.js';
import { jsonFlag } from '../../cli/shared/args/client-flags.js';
import { projectFileFlags } from '../../cli/workloads/project/compose-flags.js';

export default class ProjectConvert extends BaseCommand {
  static override summary = 'Print Compose files as one project document, without a cluster.';
  static override description = [
    'The document has the contents of local files, but no value of a secret. It refers to the secrets by name, so',
    'they must be set before it is deployed.',
  ].join('\n');
  static override examples = ['mesoctl project convert > shop.yaml', 'mesoctl project convert -f compose.yaml --json'];
  static override helpExtras = { next: 'mesoctl project deploy -f FILE', exits: '2 bad file' };
  static override flags = { ...projectFileFlags, ...jsonFlag };

  async run(): Promise<void> {
    const { flags } = await this.parse(ProjectConvert);
    const { printProjectDocument } = await import('../../cli/workloads/project/read-project.js');
    await printProjectDocument(flags);
  }
}
