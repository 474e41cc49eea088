/**
 * Serves the real web UI for a generated cluster, for UI development:
 *
 *   node --import tsx test/harness/web-cluster.ts --port 5080 --tasks 2000
 */
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { FakeServices, fillServices } from './fake-services.js';
import { serveWebUi, type WebServer, type WebServerOptions } from './serve-web-ui.js';
import { StreamMaster, type StreamMasterOptions } from './stream-master.js';

export interface WebCluster extends WebServer {
  readonly master: StreamMaster;
}

export async function startWebCluster(
  options: Partial<StreamMasterOptions> = {},
  serving: WebServerOptions = {},
): Promise<WebCluster> {
  const master = await StreamMaster.start(options);
  const server = await serveWebUi(master.port, serving);
  return {
    port: server.port,
    master,
    async close() {
      await server.close();
      await master.die();
    },
  };
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const { values } = parseArgs({
    options: {
      port: { type: 'string', default: '5080' },
      agents: { type: 'string', default: '200' },
      tasks: { type: 'string', default: '2000' },
      frameworks: { type: 'string', default: '8' },
      events: { type: 'string', default: '20' },
    },
  });
  const services = await FakeServices.start();
  fillServices(services);
  const { master, port } = await startWebCluster(
    {
      agents: Number(values.agents),
      tasks: Number(values.tasks),
      frameworks: Number(values.frameworks),
      eventsPerSecond: Number(values.events),
      clusterName: 'prod',
    },
    { port: Number(values.port) },
  );
  master.servicesAt = services.address;
  console.log(`http://127.0.0.1:${port}/ui/`);
}
