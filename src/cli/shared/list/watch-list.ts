/** Implements `--watch`: a live table on a terminal, and otherwise one line per change. */

import { MesoError } from '../../../base/error.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import { InterruptSignalListener } from '../input/interrupts.js';
import type { EntityType } from '../sessions/entity-types.js';
import type { ClusterSession } from '../sessions/session.js';
import { followClusterEvents, formatReconnectNotice, printListeningNotice } from './follow.js';
import type { ListOptions } from './list-options.js';
import { ListChangeFormatter } from './watch-lines.js';

/** Watches until the user quits, and returns the exit status. */
export async function watchList<N extends TableName>(
  noun: EntityType<N>,
  options: ListOptions<RowByTable[N]>,
  session: ClusterSession,
): Promise<number> {
  const isTable = options.format === 'table' || options.format === 'wide';
  if (isTable && session.console.canRepaint) {
    const { watchListInPlace } = await import('./repaint-list.js');
    return watchListInPlace(noun, options, session);
  }
  if (options.limit !== undefined && options.limit !== 0)
    throw new MesoError('BAD_INPUT', '--limit with --watch requires table output on a terminal', {
      suggestions: ['--filter TEXT'],
    });
  const { stringify } =
    options.format === 'yaml' ? await import('../../../base/text/yaml.js') : { stringify: undefined };
  return printChanges(new ListChangeFormatter(noun, options, stringify), noun, session);
}

async function printChanges<N extends TableName>(
  changes: ListChangeFormatter<N>,
  noun: EntityType<N>,
  session: ClusterSession,
): Promise<number> {
  const { console, nowMs } = session;
  const interrupts = new InterruptSignalListener(1);
  try {
    await followClusterEvents(session, {
      kinds: noun.kinds,
      what: `the list of ${noun.many}`,
      signal: interrupts.stage(0),
      onEvent: async (event, model) => {
        const lines = changes.take(event, model, model.masterTime(nowMs()));
        if (lines.length > 0) await console.print(`${lines.join('\n')}\n`);
      },
      onLive: () => printListeningNotice(console, `changes to ${noun.many}`),
      onLost: (reason, retryInMs) => console.printMessage(formatReconnectNotice(reason, retryInMs)),
    });
    return 128 + (interrupts.first?.signal ?? 0);
  } finally {
    interrupts.close();
  }
}
