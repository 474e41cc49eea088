/** Deletes the app of a `storage test` with its volume, in case the command has died. */

import type { TimerHandle } from '../../../base/timers.js';
import { TEST_APP } from '../../records/storage-classes.js';
import type { ServicesContext } from '../step/context.js';
import { findTestApp } from '../storage/fence-test.js';
import { changeApps } from './changes.js';

/** Counts from the app's last change. It exceeds the command's deadlines between two changes. */
const LIFETIME_MS = 30 * 60_000;

export class TestAppExpiry {
  #timer: TimerHandle | undefined;

  review(context: ServicesContext): void {
    const app = findTestApp(context.state);
    if (app === undefined || this.#timer !== undefined) return;
    const { version } = app;
    this.#timer = context.after(Math.max(0, Date.parse(version) + LIFETIME_MS - context.now.unixMs), () => {
      this.#timer = undefined;
      if (findTestApp(context.state)?.version !== version) return;
      context.outbox.log('warn', 'deleting the app of an interrupted storage test', { app: TEST_APP.id });
      changeApps(context, { type: 'apps', apps: [{ id: TEST_APP.id, spec: null, basedOn: version }], force: true }, {});
    });
  }
}
