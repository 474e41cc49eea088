/** Serves the web UI in a child process. Started by `fork` with the port of the master to watch; sends { port }. */
import { serveWebUi } from '../harness/serve-web-ui.js';

const server = await serveWebUi(Number(process.argv[2]));
process.on('disconnect', () => process.exit());
process.send?.({ port: server.port });
