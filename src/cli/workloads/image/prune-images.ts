/** Implements `image prune`: deletes images that no container uses. */
import { formatCountWithNoun } from '../../../base/text/format.js';
import { DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import { type ClusterSession, withinTimeout } from '../../shared/sessions/session.js';
import { callAgents, findAgents } from './call-agents.js';
import { imageRows } from './image-rows.js';
import { type ImageListFlags, printImages } from './list-images.js';

export interface PruneFlags extends ImageListFlags {
  readonly keep?: readonly string[] | undefined;
}

export async function pruneImages(flags: PruneFlags, session: ClusterSession): Promise<void> {
  const agents = await findAgents(flags.agent ?? [], session, DESTRUCTIVE);
  const excluded_names = [...(flags.keep ?? [])];
  const results = await withinTimeout(session.timeoutMs, 'pruning to finish', (signal) =>
    callAgents(agents, { type: 'PRUNE_IMAGES', prune_images: { excluded_names } }, session, signal),
  );
  const rows = imageRows(results);
  session.console.printMessage(
    rows.length === 0 ? 'Nothing to remove.' : `Removed ${formatCountWithNoun(rows.length, 'image')}:`,
  );
  await printImages(rows, flags, session);
}
