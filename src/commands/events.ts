import { BaseCommand } from '../cli/base-command.js';
import { Flags } from '../cli/oclif.js';
import { clientFlagsWithTimeout } from '../cli/shared/args/client-flags.js';

export default class Events extends BaseCommand {
  static override summary = 'Stream cluster events: agents, frameworks, tasks, offers, roles and secrets.';
  static override description = [
    'Past events are not replayed. Offers and other detailed events appear only when selected with --kind. With -o',
    "json, prints one extension API event per line, each with the object's full current state; see",
    '"mesoctl help reference/extension-api".',
  ].join('\n');
  static override examples = [
    'mesoctl events',
    'mesoctl events --kind task --filter failed',
    'mesoctl events --kind agent,framework -o wide        with the date',
    'mesoctl events --json | jq -c \'select(.type == "TASKS_UPDATED")\'',
  ];
  static override helpExtras = {
    next: 'mesoctl task show TASK · mesoctl top',
    exits: '5 no master · 130 Ctrl-C',
  };
  static override baseFlags = clientFlagsWithTimeout;
  static override flags = {
    kind: Flags.option({
      options: ['agent', 'framework', 'task', 'offer', 'role', 'secret', 'master'] as const,
      multiple: true,
      delimiter: ',',
      summary: 'show only these kinds of events',
      helpValue: 'KIND,...',
    })(),
    filter: Flags.string({ summary: 'show only events containing these words; !word excludes', helpValue: 'TEXT' }),
    limit: Flags.integer({
      char: 'l',
      summary: 'exit after this many events; 0 for no limit',
      helpValue: 'N',
      min: 0,
      default: 0,
    }),
    output: Flags.option({
      char: 'o',
      options: ['table', 'wide', 'json'] as const,
      summary: 'output format (default table); --json is -o json',
    })(),
  };

  async run(): Promise<void> {
    const { flags } = await this.parse(Events);
    const { resolveOutputFormat } = await import('../cli/shared/output/output-format.js');
    const { withSession } = await import('../cli/shared/sessions/session.js');
    const { printEvents } = await import('../cli/inspect/events/print-events.js');
    const format = resolveOutputFormat(flags) as 'table' | 'wide' | 'json';
    const options = { format, kinds: flags.kind ?? [], filter: flags.filter ?? '', limit: flags.limit };
    process.exitCode = await withSession(flags, (session) => printEvents(options, session));
  }
}
