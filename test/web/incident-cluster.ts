/** A real secured cluster with a few healthy apps and jobs, and ten incidents that can be planted in it. */
import { strict as assert } from 'node:assert';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CommandHost } from '../e2e/cli-process.js';
import { FakeEngine } from '../harness/fake-engine.js';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import { PASSWORD } from './real-apps.js';

export const SECRET_VALUE = 'never-on-a-page';

const SMALL = { cpus: 0.1, mem: 64, cmd: 'sleep 1000', where: { rack: 'a' } };
/** The long backoff keeps a crash loop in one state, and spares the machine. */
const CRASHING = {
  ...SMALL,
  backoffSeconds: 900,
  maxLaunchDelaySeconds: 900,
  rollout: { on_failure: 'none', deadline: '1h' },
};

export const SHOP = {
  ...SMALL,
  id: '/shop/web',
  role: 'shop',
  instances: 3,
  cpus: 0.5,
  mem: 256,
  cmd: 'echo "listening in $MODE mode"; echo "cache is cold" >&2; sleep 1000',
  env: { MODE: 'blue', DB_PASSWORD: { secret: 'db-password' } },
  health: { cmd: 'true', interval: 5 },
  ports: { http: 0 },
  routes: ['https://shop.example.com'],
};
const API = {
  ...SMALL,
  id: '/shop/api',
  role: 'shop',
  instances: 2,
  cpus: 1,
  mem: 1024,
  routes: ['https://shop.example.com/api'],
  rollout: { canary: 1 },
};
const CHECKOUT = { ...SMALL, id: '/checkout', rollout: { on_failure: 'rollback', deadline: '10m' } };
const DATABASE = { ...SMALL, id: '/db', role: 'data', cpus: 2, mem: 2048, where: { rack: 'b' }, volumes: { data: 16 } };

/** The cause and the remedy that a user must find for each incident. */
export const INCIDENTS = [
  { id: '/mailer', cause: /0 of 1 instance ready.*status 3/, remedy: /mesoctl app logs mailer/ },
  { id: '/resizer', cause: /Memory limit exceeded/, remedy: /raise --mem/ },
  { id: '/checkout', cause: /status 7.*rolled back/, remedy: /mesoctl task logs checkout\./ },
  { id: '/db', cause: /volumes are on node-3.*unreachable/, remedy: /Restart or reconnect that agent/ },
  { id: '/billing', cause: /no secret api-key/, remedy: /mesoctl secret set api-key/ },
  { id: '/search', cause: /health check fails.*ECONNREFUSED/, remedy: /listens on the checked port/ },
  { id: '/assets', cause: /fetch.*assets\.tar/, remedy: /Fix the reported error/ },
  { id: '/shop/index', cause: /0 of 1 instance ready.*mem 64G.*too small/, remedy: /larger agent/ },
  { id: '/edge', cause: /0 of 1 instance ready.*constraint/, remedy: /Loosen the offer constraints/ },
  { id: 'export', cause: /export failed.*status 2/, remedy: /mesoctl job logs export/ },
] as const;

export class IncidentCluster {
  readonly #commands = new CommandHost();
  #engine: FakeEngine | undefined;
  /** The environment in which commands act as the administrator `ann`. */
  env: Readonly<Record<string, string>> = {};

  private constructor(readonly secured: SecuredCluster) {}

  static async start(): Promise<IncidentCluster> {
    const masterArgs = [
      '--services',
      '--services-port',
      '0',
      '--cluster',
      'prod',
      '--agent-ping-timeout',
      '5secs',
      '--max-agent-ping-timeouts',
      '3',
    ];
    return new IncidentCluster(await SecuredCluster.start({ agents: 0, masterArgs }));
  }

  /** Adds three agents, the accounts `ann` and `vic` (who may only view the role `shop`), and the healthy workloads. */
  async populate(): Promise<void> {
    const { secured } = this;
    const access = await secured.accessOf({ name: 'ann', level: 'ADMIN', password: PASSWORD });
    await secured.accessOf({ name: 'vic', level: 'VIEW', password: PASSWORD, roles: { names: ['shop'] } });
    this.env = {
      MESOCTL_MASTER: `https://${secured.addresses}`,
      MESOCTL_CA_FILE: this.#write('ca.pem', secured.authorities.join('')),
      MESOCTL_TOKEN_FILE: this.#write('token', String(access.authorization?.()).replace('Bearer ', '')),
    };
    // Not every test host has a memory controller, so a simulated Docker engine reports the OOM kill to a real agent.
    this.#engine = await FakeEngine.start(join(secured.daemons.scratchDir, 'docker.sock'));
    this.#engine.onCreated = (container) => {
      container.isOomKilled = true;
    };
    const docker = ['--containerizers', 'docker,mesos', '--docker-socket', this.#engine.socketPath];
    for (const [index, rack] of ['a', 'a', 'b'].entries())
      await secured.addAgent(
        ['--hostname', `node-${index + 1}`, '--attributes', `rack:${rack}`, ...(index === 0 ? docker : [])],
        `cpus:8;mem:8192;disk:1024;ports:[${31_000 + 100 * index}-${31_099 + 100 * index}]`,
      );
    await until(
      'the scheduler responds',
      async () => (await this.#commands.run(['app', 'list'], this.env)).status === 0,
    );
    await this.run('secret', 'set', 'db-password', '--role', 'shop', '--file', this.#write('secret', SECRET_VALUE));
    await this.deploy([
      SHOP,
      API,
      CHECKOUT,
      DATABASE,
      { ...SMALL, id: '/auth', routes: ['https://login.example.com'] },
    ]);
    const job = (id: string, cron: string, cmd: string) => ({
      id,
      run: { cmd, cpus: 0.1, mem: 32 },
      schedule: { cron },
    });
    const jobs = [job('backup', '0 3 * * *', 'true'), job('export', '0 6 1 * *', 'echo no bucket >&2; exit 2')];
    await this.deploy(jobs);
    await this.run('job', 'run', 'backup');
  }

  /** Starts a crash loop and a rollout that waits for its promotion. */
  async startChanges(): Promise<void> {
    await this.deploy([{ ...API, mem: 512 }], '--detach');
    await this.deploy([{ ...CRASHING, id: '/mailer', cmd: 'echo "no SMTP host" >&2; exit 3' }], '--detach');
  }

  /** Plants the incidents that `startChanges` has not. */
  async plantIncidents(): Promise<void> {
    await this.#commands.run(['job', 'run', 'export'], this.env);
    await this.secured.daemons.agents[2]?.kill();
    await this.deploy(
      [{ ...CHECKOUT, cmd: 'exit 7', rollout: { on_failure: 'rollback', deadline: 15, min_healthy: 10 } }],
      '--detach',
    );
    await this.run('secret', 'set', 'api-key', '--file', this.#write('secret', SECRET_VALUE));
    await this.deploy([{ ...SMALL, id: '/billing', instances: 0, env: { KEY: { secret: 'api-key' } } }]);
    await this.run('secret', 'delete', 'api-key', '--force', '--yes');
    await this.run('app', 'scale', 'billing', '1', '--detach');
    await this.deploy(
      [
        {
          ...CRASHING,
          id: '/resizer',
          cmd: 'sleep 1; exit 137',
          where: { hostname: 'node-1' },
          container: { type: 'DOCKER', docker: { image: 'test' } },
        },
        {
          ...SMALL,
          id: '/search',
          healthChecks: [
            {
              protocol: 'MESOS_TCP',
              delaySeconds: 0,
              gracePeriodSeconds: 0,
              intervalSeconds: 3,
              timeoutSeconds: 2,
              maxConsecutiveFailures: 0,
            },
          ],
        },
        { ...CRASHING, id: '/assets', fetch: [{ uri: '/nonexistent/assets.tar' }] },
        { ...SMALL, id: '/shop/index', role: 'shop', mem: '64G' },
        { ...SMALL, id: '/edge', where: { rack: 'dmz' } },
      ],
      '--detach',
    );
  }

  async run(...args: string[]): Promise<string> {
    const { status, stderr, stdout } = await this.#commands.run(args, this.env);
    assert.equal(status, 0, `mesoctl ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  deploy(apps: readonly object[], ...flags: string[]): Promise<string> {
    return this.run('app', 'deploy', this.#write('apps.json', JSON.stringify(apps)), ...flags);
  }

  async stop(): Promise<void> {
    await this.#commands.stop();
    await this.secured.stop();
    await this.#engine?.stop();
  }

  #write(name: string, text: string): string {
    const path = join(this.secured.daemons.scratchDir, name);
    writeFileSync(path, text, { mode: 0o600 });
    return path;
  }
}
