/**
 * Implements `mesoctl top --plain`, for screen readers and terminals without cursor control. It prints the totals and
 * then a sentence for each notable change, without redrawing, until Ctrl-C.
 */

import { systemClock } from '../../../base/system/clock.js';
import { pause } from '../../../base/system/pause.js';
import { systemRandom } from '../../../base/system/random.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { ClusterFeed } from '../../../views/control/cluster-feed.js';
import { findDisplayServicesClient } from '../../../views/control/display-services.js';
import { followServiceProblems } from '../../../views/control/service-problems.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import {
  announceChanges,
  currentAnnouncementCursor,
  INITIAL_ANNOUNCEMENT_CURSOR,
} from '../../../views/plain/announce-changes.js';
import { announceTotals } from '../../../views/plain/announce-totals.js';
import { InterruptSignalListener, SIGPIPE_NUMBER } from '../../shared/input/interrupts.js';
import type { TopSettings } from './settings.js';

/** Interval between announcements, slow enough for speech output. */
const ANNOUNCE_INTERVAL_MS = 2_000;

/** Runs `top` in plain-text mode and returns the exit status. */
export async function runPlain(settings: TopSettings): Promise<number> {
  const interrupts = new InterruptSignalListener(1);
  const finished = interrupts.stage(0);
  process.stdout.on('error', () => interrupts.raise(SIGPIPE_NUMBER));
  const { access, masters } = settings;
  const client = new OperatorClient({ access, masters });
  const model = createClusterModel(settings.context?.name, 'display');
  const feed = new ClusterFeed({
    watch: (watching) => client.watchInBatches({ problems: true }, watching),
    model,
    clock: { unixMs, pause },
    random: systemRandom,
    onChange: () => undefined,
  });
  const stop = new AbortController();
  const source = {
    connect: (signal: AbortSignal) => findDisplayServicesClient({ access, client, model }, signal),
    clock: { unixMs, pause },
  };
  void followServiceProblems(source, stop.signal, (problems) => model.setServiceProblems(problems));
  try {
    printLines([`connecting to ${settings.mastersText}`]);
    // Both promises resolve on abort. The feed rejects only on an unexpected error.
    await Promise.race([feed.run(finished), narrate()]);
  } finally {
    stop.abort();
    interrupts.close();
    client.close();
  }
  return 128 + (interrupts.first?.signal ?? 0);

  async function narrate(): Promise<void> {
    let heard = INITIAL_ANNOUNCEMENT_CURSOR;
    let hasTotals = false;
    while (!finished.aborted) {
      model.tick(unixMs());
      if (!hasTotals && model.connection.kind === 'live') {
        // The totals include apps and jobs, so they wait for the first poll of the scheduler.
        if (model.hasServicesStatus) printLines(announceTotals(model, unixMs()));
        hasTotals = model.hasServicesStatus;
        heard = currentAnnouncementCursor(model);
      } else {
        const sentences = announceChanges(model, heard, unixMs());
        printLines(sentences.lines);
        heard = sentences.cursor;
      }
      await pause(hasTotals ? ANNOUNCE_INTERVAL_MS : ANNOUNCE_INTERVAL_MS / 10, finished);
    }
  }
}

function printLines(lines: readonly string[]): void {
  if (lines.length > 0) process.stdout.write(`${lines.join('\n')}\n`);
}

function unixMs(): number {
  return systemClock.now().unixMs;
}
