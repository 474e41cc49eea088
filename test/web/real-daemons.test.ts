/**
 * The web UI as real masters serve it. Each scenario starts its own daemons.
 */
import { createWebTest } from './fixture.js';
import { checkLostMaster } from './lost-master.js';
import { checkRealApps } from './real-apps.js';
import { checkRealCluster } from './real-cluster.js';
import { checkSecuredPages } from './secured-pages.js';

const test = createWebTest();

test('only a user with the operate level can scale an app of a secured cluster (needs root)', ({ web }) =>
  checkRealApps(web.browser));

test('a page moves to another master when the master that serves it is killed', ({ web }) =>
  checkLostMaster(web.browser));

test("a follower's page shows a task's log and terminal, and survives a failover (needs root)", ({ web }) =>
  checkRealCluster(web.browser));

test('pages of a secured master act with the permissions of the signed-in user', ({ web }) =>
  checkSecuredPages(web.browser));
