import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags, watchFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

export default class OfferList extends BaseCommand {
  static override summary = 'List outstanding offers: framework, agent, resources and age.';
  static override examples = [
    'mesoctl offer list --sort -age                       oldest first',
    'mesoctl offer list --filter framework=jobs',
    'mesoctl offer list -w                                follow changes, like offer watch',
  ];
  static override helpExtras = {
    next: 'mesoctl offer watch · mesoctl framework show FRAMEWORK',
    exits: '0 even if the list is empty · 5 no master · 7 no response within --timeout',
    ...buildListColumnsHelp('offers'),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = { ...listFlags, ...watchFlags };

  async run(): Promise<void> {
    const { flags } = await this.parse(OfferList);
    const { listObjects } = await import('../../cli/shared/list/list-objects.js');
    const { OFFER_ENTITY_TYPE } = await import('../../cli/shared/sessions/entity-types.js');
    process.exitCode = await listObjects(OFFER_ENTITY_TYPE, flags);
  }
}
