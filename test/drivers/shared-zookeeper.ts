import { afterAll, beforeAll } from 'vitest';
import { ZooKeeperServer } from '../harness/zookeeper.js';

/**
 * Runs one ZooKeeper server for the tests of the calling file, and returns a getter for it. Each test uses a path of
 * its own. A test that kills or freezes ZooKeeper starts a separate server.
 */
export function shareZooKeeper(): () => ZooKeeperServer {
  let server: ZooKeeperServer;
  beforeAll(async () => {
    server = await ZooKeeperServer.start();
  });
  afterAll(() => server?.stop());
  return () => server;
}
