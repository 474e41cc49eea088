// The daemons of the guest, and a framework that launches tasks there.
import { existsSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { get, offered, scalars, TERMINAL_STATES, TestScheduler } from '../harness/api.mjs';
import { startCluster } from '../harness/cluster.mjs';
import { check, checkEqual, checkGone, PIDS_LIMIT, SLOW_MS, until } from './guest-checks.mjs';

const AGENT_RESOURCES = 'cpus:4;mem:1200;disk:1000;ports:[31000-31100]';
/** On a busy host an agent needs longer to restart than the default 75 s after which its tasks are lost. */
const MASTER_ARGS = ['--allocation-interval', '200ms', '--max-agent-ping-timeouts', '100'];

/** The master that all groups of cases share, because a daemon is expensive to start under emulation. */
export class GuestMaster {
  #cluster;

  /** Starts an agent, and the master before the first one. */
  async addAgent(options) {
    this.#cluster ??= await startCluster({
      agents: 0,
      master: { deadlineMs: SLOW_MS, args: MASTER_ARGS },
    });
    return this.#cluster.addAgent({ deadlineMs: SLOW_MS, ...options });
  }

  /** Stops the agent and its tasks, and waits until the master no longer offers its resources. */
  async removeAgent(agent) {
    await agent.unregister(SLOW_MS);
    const isInactive = async () =>
      !JSON.parse((await get(`${this.url}/slaves`)).text).slaves.some(({ active }) => active);
    await until('the master has no active agent', isInactive, { explain: () => this.logs() });
  }

  get address() {
    return this.#cluster.master.address;
  }

  get url() {
    return this.#cluster.master.url;
  }

  logs() {
    return this.#cluster?.logs() ?? '';
  }

  async close() {
    await this.#cluster?.stop();
  }
}

/** One agent and one framework of the shared master. They start when the first case needs them. */
export class GuestCluster {
  /** The agent's Docker socket. It does not exist until a case starts Docker Engine. */
  dockerSocket = join(tmpdir(), 'guest-docker.sock');
  #master;
  #tasks = 0;
  #usedOffers = new Set();
  #options;

  /** `options` has the `resources`, the `isolation` and other arguments of the agent, and the capabilities of the framework. */
  constructor(master, options = {}) {
    this.#master = master;
    const args = ['--containerizers', 'mesos,docker,lxc', '--docker-socket', this.dockerSocket];
    this.#options = { resources: AGENT_RESOURCES, args, capabilities: [], ...options };
  }

  async open() {
    if (this.scheduler !== undefined) return;
    this.agent = await this.#master.addAgent({
      isolation: this.#options.isolation,
      resources: this.#options.resources,
      workDir: this.#options.workDir,
      args: ['--pids-limit', String(PIDS_LIMIT), ...this.#options.args],
    });
    const capabilities = this.#options.capabilities.map((type) => ({ type }));
    const framework = { user: 'root', name: 'guest', failover_timeout: 600, capabilities };
    this.scheduler = await TestScheduler.subscribe(this.#master.url, framework);
  }

  async close() {
    this.scheduler?.close();
    if (this.agent !== undefined) await this.#master.removeAgent(this.agent);
    this.scheduler = undefined;
    this.agent = undefined;
  }

  slow() {
    return { deadlineMs: SLOW_MS, explain: () => this.#master.logs() };
  }

  /** Launches a task and waits until it is running. A string `command` is run by a shell. */
  async launch(command, options = {}) {
    await this.open();
    return until('a launch on offers that are still valid', () => this.#tryLaunch(command, options), this.slow());
  }

  /** Returns undefined if an offer was rescinded meanwhile, which each new estimate of revocable resources can cause. */
  async #tryLaunch(command, options) {
    this.#tasks += 1;
    const taskId = `guest-${this.#tasks}`;
    const request = { cpus: options.cpus ?? 0.1, mem: options.mem ?? 32, ...(options.gpus && { gpus: options.gpus }) };
    const task = {
      name: taskId,
      task_id: { value: taskId },
      resources: scalars(request).map((one) => (options.isRevocable === true ? { ...one, revocable: {} } : one)),
      command: typeof command === 'string' ? { shell: true, value: command } : command,
      ...(options.limits === undefined ? {} : { limits: limitsOf(options.limits) }),
      ...(options.labels === undefined ? {} : { labels: { labels: options.labels } }),
      ...(options.container === undefined ? {} : { container: options.container }),
    };
    const offers = await this.#takeOffers(request, options.isRevocable === true);
    const accepted = await this.scheduler.launch(offers, [task], { refuse_seconds: 0 });
    checkEqual(accepted.status, 202, `ACCEPT (${accepted.text})`);
    const isDecided = ({ reason, state }) => state === 'TASK_RUNNING' || reason === 'REASON_INVALID_OFFERS';
    const { container_status, state } = await this.#statusOf(taskId, isDecided);
    if (state !== 'TASK_RUNNING') return undefined;
    const pid = container_status.executor_pid;
    return { taskId, pid, containerId: container_status.container_id.value, cgroup: cgroupOf(pid) };
  }

  endOf({ taskId }) {
    return this.#statusOf(taskId, ({ state }) => TERMINAL_STATES.has(state));
  }

  /** Kills a task, and waits until it is TASK_KILLED and its processes and cgroup are gone. */
  async kill(task, graceMs = 500) {
    const kill_policy = { grace_period: { nanoseconds: graceMs * 1e6 } };
    await this.scheduler.call({ type: 'KILL', kill: { task_id: { value: task.taskId }, kill_policy } });
    checkEqual((await this.endOf(task)).state, 'TASK_KILLED', 'state after kill');
    await checkGone(task);
  }

  /** Takes all outstanding offers once their sum is large enough, because freed resources arrive in separate offers. */
  async #takeOffers({ cpus, mem, gpus = 0 }, isRevocable) {
    const enough = () => {
      const fresh = this.scheduler.offers().filter((offer) => !this.#usedOffers.has(offer.id.value));
      const wanted = fresh.map(({ resources = [] }) => ({
        resources: resources.filter(({ revocable }) => (revocable !== undefined) === isRevocable),
      }));
      return offered(wanted, 'cpus') >= cpus && offered(wanted, 'mem') >= mem && offered(wanted, 'gpus') >= gpus
        ? fresh
        : undefined;
    };
    const offers = await until(`offers of ${cpus} cpus and ${mem} MB`, enough, this.slow());
    for (const offer of offers) this.#usedOffers.add(offer.id.value);
    return offers;
  }

  /** Returns the task's first status that satisfies `accept`, and acknowledges all statuses up to it. */
  #statusOf(taskId, accept) {
    let seen = 0;
    const next = async () => {
      for (; seen < this.scheduler.events.length; seen++) {
        const status = this.scheduler.events[seen].update?.status;
        if (status?.task_id.value !== taskId) continue;
        await this.scheduler.acknowledge(status);
        if (accept(status)) return status;
        check(!TERMINAL_STATES.has(status.state), `${taskId} ended: ${JSON.stringify(status)}`);
      }
      return undefined;
    };
    return until(`a status of ${taskId}`, next, this.slow());
  }
}

function limitsOf(limits) {
  const texts = Object.entries(limits).map(([name, value]) => [
    name,
    { value: Number.isFinite(value) ? value : 'Infinity' },
  ]);
  return Object.fromEntries(texts);
}

/** The v2 cgroup that holds the container's limits. It is empty if the container has ended already, as a memory hog may. */
function cgroupOf(pid) {
  let text;
  try {
    text = readFileSync(`/proc/${pid}/cgroup`, 'utf8');
  } catch (error) {
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return '';
    throw error;
  }
  const path = /^0::(.*)$/m.exec(text)?.[1];
  let dir = `/sys/fs/cgroup${path}`;
  while (!existsSync(`${dir}/memory.max`) && dir !== '/sys/fs/cgroup') dir = dir.slice(0, dir.lastIndexOf('/'));
  return dir;
}
