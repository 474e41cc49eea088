/** An outside framework with one service: the example on the plain Mesos API keeps a web server running. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { projectRoot, StartedProcess } from '../harness/process.mjs';
import { sendHttps } from '../multihost/https.js';
import type { Site } from './site.js';
import { Visitors } from './visitors.js';

const ACCOUNT = 'wiki';
const PORT = 8123;
const RESTART_DELAY_MS = 2_000;

export class OutsideFramework {
  /** The service may be on any agent. */
  readonly visitors = new Visitors("the framework's service", 1_000, () => {
    const { agents, network } = this.site.cluster;
    return Promise.any(agents.map((name) => sendHttps(`http://${network.ipOf(name)}:${PORT}/`, {})));
  });
  #scheduler: StartedProcess | undefined;
  #isStopped = false;

  constructor(private readonly site: Site) {}

  async start(): Promise<void> {
    await this.site.createDaemonAccount(ACCOUNT, 'framework');
    void this.#supervise(`exec busybox httpd -f -p ${PORT} -h ${dirname(this.site.write('wiki/index.html', 'wiki'))}`);
    this.visitors.start();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.visitors.stop();
    await this.#scheduler?.end();
  }

  /** The example exits when its task has failed, so this restarts it as a service manager would. */
  async #supervise(command: string): Promise<void> {
    const { site } = this;
    const masters = site.masterAddresses.map((address) => `https://${address}`).join();
    while (!this.#isStopped) {
      this.#scheduler = new StartedProcess({
        name: ACCOUNT,
        logPath: site.cluster.path(`${ACCOUNT}.log`),
        command: process.execPath,
        args: [join(projectRoot, 'examples/javascript/run-tasks.mjs'), masters, '1', command],
        env: cleanEnvironment({
          USER: 'nobody',
          FRAMEWORK_TOKEN: readFileSync(site.tokenFile(ACCOUNT), 'utf8'),
          NODE_EXTRA_CA_CERTS: site.caFile,
        }),
      });
      await this.#scheduler.exited;
      await sleep(RESTART_DELAY_MS);
    }
  }
}
