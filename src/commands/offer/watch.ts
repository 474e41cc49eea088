import { BaseCommand } from '../../cli/base-command.js';
import { clientFlagsWithTimeout, listFlags } from '../../cli/shared/args/client-flags.js';
import { buildListColumnsHelp } from '../../cli/shared/list/list-columns.js';

/** A more discoverable name for `offer list --watch`. */
export default class OfferWatch extends BaseCommand {
  static override summary = 'Watch offers: a live table on a terminal, or one line per change (+ -) in a pipe.';
  static override examples = [
    'mesoctl offer watch',
    'mesoctl offer watch --filter framework=jobs -o json     one object per line',
  ];
  static override helpExtras = {
    next: 'mesoctl offer list · mesoctl events --kind offer',
    exits: '5 no master · 130 Ctrl-C',
    ...buildListColumnsHelp('offers'),
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = listFlags;

  async run(): Promise<void> {
    const { flags } = await this.parse(OfferWatch);
    const { listObjects } = await import('../../cli/shared/list/list-objects.js');
    const { OFFER_ENTITY_TYPE } = await import('../../cli/shared/sessions/entity-types.js');
    process.exitCode = await listObjects(OFFER_ENTITY_TYPE, { ...flags, watch: true });
  }
}
