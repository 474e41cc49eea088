/**
 * The cluster on which third-party frameworks are tested: three masters with the built-in services, and agents at
 * 127.0.0.11:5051, 127.0.0.12:5051 and so on. The addresses are fixed, so a test file runs one cluster at a time.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Access, bearer, type mesos, OperatorClient } from '../../src/client/index.js';
import { findServicesClient } from '../../src/services/api/connection/find-client.js';
import type { ServicesClient } from '../../src/services/api/services-client.js';
import { CommandHost } from '../e2e/cli-process.js';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';
import { SecuredCluster } from '../harness/secured-cluster.js';
import type { ReleasedCheckout } from '../upgrade/released.js';

export const AGENT_CPUS = 4;
const DEADLINE_MS = 300_000;

export interface FrameworkClusterOptions {
  readonly isSecured?: boolean;
  /** The release on which an open cluster starts. The default is this checkout's build. */
  readonly release?: ReleasedCheckout;
  /** The default is 2. */
  readonly agents?: number;
  readonly masterArgs?: readonly string[];
  readonly agentArgs?: readonly string[];
}

export class FrameworkCluster {
  readonly #commands = new CommandHost();
  /** An administrator's client. */
  readonly operator: OperatorClient;

  private constructor(
    readonly daemons: Cluster,
    /** Undefined in an open cluster. */
    readonly secured: SecuredCluster | undefined,
    private readonly access: Access | undefined,
  ) {
    this.operator = new OperatorClient({ masters: this.addresses, access, unreachableTimeoutMs: 15_000 });
  }

  static async start(options: FrameworkClusterOptions = {}): Promise<FrameworkCluster> {
    if (process.env.MESOCTL_TEST_PRIVATE_NETWORK !== '1')
      throw new Error('Third-party frameworks must run in a private network namespace. Use the tier "frameworks".');
    const { binPath, hasServices = true } = options.release ?? {};
    const services = hasServices ? ['--services', '--services-port', '0', '--services-user', 'root'] : [];
    const args = [...services, ...(options.masterArgs ?? [])];
    const secured = options.isSecured
      ? await SecuredCluster.start({ masters: 3, agents: 0, masterArgs: args })
      : undefined;
    const master = { args, binPath, deadlineMs: DEADLINE_MS };
    const daemons = secured?.daemons ?? (await startCluster({ masters: 3, agents: 0, master, agent: { binPath } }));
    try {
      const cluster = new FrameworkCluster(daemons, secured, secured && (await createAdministrator(secured)));
      for (let i = 0; i < (options.agents ?? 2); i++) await cluster.addAgent(options.agentArgs);
      await cluster.untilHealthy();
      return cluster;
    } catch (error) {
      await (secured ?? daemons).stop();
      throw error;
    }
  }

  /** The comma-separated addresses of all masters. */
  get addresses(): string {
    return this.daemons.masters.map(({ address }) => address).join(',');
  }

  /** The environment in which `mesoctl` acts as an administrator of this cluster. */
  get env(): Record<string, string> {
    return {
      MESOCTL_MASTER: this.addresses,
      ...(this.secured && {
        MESOCTL_TOKEN_FILE: adminTokenFile(this.daemons),
        MESOCTL_CA_FILE: join(this.daemons.master.workDir, 'security/ca.pem'),
      }),
    };
  }

  addAgent(args: readonly string[] = []): Promise<Daemon> {
    const index = this.daemons.agents.length;
    const firstPort = 31_000 + 100 * index;
    const token = this.secured === undefined ? [] : ['--token-file', this.secured.tokenFile];
    return this.daemons.addAgent({
      port: 5051,
      deadlineMs: DEADLINE_MS,
      resources: `cpus:${AGENT_CPUS};mem:4096;disk:8192;ports:[${firstPort}-${firstPort + 99}]`,
      args: ['--ip', `127.0.0.${11 + index}`, ...token, ...args],
    });
  }

  /** Runs a command that must succeed, and returns its output. `line` is split at spaces, and `more` is not. */
  async mesoctl(line: string, ...more: readonly string[]): Promise<string> {
    const { status, stdout, stderr } = await this.#commands.run([...line.split(' '), ...more], this.env);
    expect(status, `mesoctl ${line}: ${stderr}`).toBe(0);
    return stdout;
  }

  /** Like `until`, but retries a probe that throws, as it may during a failover. */
  waitFor<T>(
    what: string,
    probe: () => T | undefined | false | Promise<T | undefined | false>,
    explain: () => string | Promise<string> = () => this.daemons.logs(),
  ): Promise<T> {
    let lastError = '';
    const attempt = async () => {
      try {
        return await probe();
      } catch (error) {
        lastError = `Last error: ${error}\n`;
        return undefined;
      }
    };
    const options = { deadlineMs: DEADLINE_MS, pollMs: 500, explain: async () => lastError + (await explain()) };
    return until<T>(what, attempt, options);
  }

  leader(): Promise<Daemon> {
    return this.waitFor('a master leads', async () => {
      const { isLeader, master } = await this.operator.members();
      return isLeader && this.daemons.masters.find(({ port }) => port === master.port);
    });
  }

  /** Waits until the built-in scheduler responds, and returns its client. */
  services(): Promise<ServicesClient> {
    return this.waitFor('the built-in scheduler responds', async () => {
      const signal = AbortSignal.timeout(15_000);
      const client = await findServicesClient({ client: this.operator, access: this.access }, signal);
      return (await client?.frameworkId(signal)) !== undefined && client;
    });
  }

  /** Returns the active and completed tasks that the leader knows. */
  async tasks(): Promise<mesos.Task[]> {
    const { tasks = [], completed_tasks = [] } = await this.operator.getTasks();
    return [...tasks, ...completed_tasks];
  }

  /** Waits until the leader is connected to every master and agent. */
  async untilHealthy(): Promise<void> {
    await this.waitFor('all masters and agents are connected', async () => {
      const { isLeader, members } = await this.operator.members();
      if (!isLeader || !members.members?.every(({ leader, connected }) => leader || connected)) return false;
      return (await this.operator.getAgents()).filter(({ active }) => active).length === this.daemons.agents.length;
    });
  }

  /** A planned change of leader. */
  async transferLeadership(): Promise<void> {
    const { masters } = this.daemons;
    const next = masters[(masters.indexOf(await this.leader()) + 1) % masters.length];
    await this.mesoctl(`master transfer ${next?.name}`);
    await this.untilHealthy();
  }

  /** An unplanned change of leader. The killed master restarts once another leads and `whileDown` has resolved. */
  async killLeader(whileDown?: () => Promise<unknown>): Promise<void> {
    const killed = await this.leader();
    await killed.kill();
    await this.leader();
    await whileDown?.();
    await this.restart(killed);
  }

  async restart(daemon: Daemon): Promise<void> {
    await daemon.restart();
    await this.untilHealthy();
  }

  /** Restarts the followers, the leader and the agents, one at a time. */
  async rollingRestart(): Promise<void> {
    const { masters, agents } = this.daemons;
    const leader = await this.leader();
    for (const daemon of [...masters.filter((master) => master !== leader), leader, ...agents])
      await this.restart(daemon);
  }

  /** Starts a small app of the built-in scheduler, and waits until it is ready. */
  async runApp(name: string): Promise<void> {
    await this.services();
    await this.mesoctl(`app run ${name} --cpus 0.1 --mem 32 --timeout 3m --`, 'exec sleep 86400');
  }

  /** Runs a gang with a member on every agent, and waits until it has succeeded. */
  async runGang(name: string, cpus = 0.5, ...flags: readonly string[]): Promise<void> {
    await this.services();
    const nodes = this.daemons.agents.length;
    await this.mesoctl(`job run ${name} --nodes ${nodes} --cpus ${cpus} --mem 32 --timeout 3m`, ...flags, '--', 'true');
  }

  /** Makes `role` preemptible while a gang with a guarantee takes `cpus` on every agent. Returns the preempted tasks. */
  async preempt(role: string, cpus = AGENT_CPUS - 0.5): Promise<mesos.Task[]> {
    await this.mesoctl(`quota set ${role} --preemptible`);
    await this.mesoctl(`quota set urgent --guarantee cpus=${cpus * this.daemons.agents.length}`);
    await this.runGang(`urgent-${Date.now()}`, cpus, '--role', 'urgent');
    await this.mesoctl('quota remove urgent');
    await this.mesoctl(`quota set ${role} --no-preemptible`);
    return (await this.tasks()).filter(({ statuses }) => statuses?.at(-1)?.reason === 'REASON_CONTAINER_PREEMPTED');
  }

  async stop(): Promise<void> {
    this.operator.close();
    await this.#commands.stop();
    await (this.secured ?? this.daemons).stop();
  }
}

function adminTokenFile({ scratchDir }: Cluster): string {
  return join(scratchDir, 'admin.token');
}

async function createAdministrator(cluster: SecuredCluster): Promise<Access> {
  await cluster.administer({ type: 'SET_USER', set_user: { create: true, name: 'ops', level: 'ADMIN' } });
  const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: 'ops' } });
  const secret = created_token?.secret ?? '';
  writeFileSync(adminTokenFile(cluster.daemons), secret, { mode: 0o600 });
  return { authorities: cluster.authorities, authorization: () => bearer(secret) };
}
