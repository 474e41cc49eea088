/**
 * Random deployments, drains, agent faults and takeovers, with one `instances: all` app and one app with three instances.
 * `AgentCluster` checks that no agent gets two instances. This file checks each stop, and the final state.
 */
import { deepEqual, ok } from 'node:assert/strict';
import { seededRandom } from '../../../../src/base/random.js';
import type { Instance } from '../../../../src/services/records/instances.js';
import { CHECK_TIMING } from '../operator/definitions.js';
import { AGENT_NAMES, type AgentName } from '../operator/scenario.js';
import { AgentCluster, MINUTE } from './agent-cluster.js';

const [LOGS, WEB, FILLER] = ['/logs', '/web', '/filler'];
const WEB_INSTANCES = 3;
const STEPS = 20;
const HTTP_CHECKS = [{ path: '/', ...CHECK_TIMING }];
const GOOD = { cmd: 'good', cpus: 1, constraints: [] };
const RELEASES = [
  {},
  {},
  { cmd: 'crashing' },
  { cmd: 'sick' },
  { cpus: 5_000 },
  { constraints: [['rack', 'IS', 'r1']] },
];

/** Rejects with the seed and its steps. */
export async function checkAgentsSeed(seed: number): Promise<void> {
  const session = new RandomSession(seed);
  await session.run().catch((cause: Error) => {
    throw new Error(`MESOCTL_SEED=${seed}: ${cause.message}\n${session.log.join('\n')}`, { cause });
  });
}

class RandomSession {
  readonly log: string[] = [];
  readonly #cluster: AgentCluster;
  readonly #pick: <T>(items: readonly T[]) => T;
  readonly #evacuated = new Set<AgentName>();
  #ready = new Set<string>();
  #build = 1;

  constructor(seed: number) {
    const random = seededRandom(seed);
    this.#pick = <T>(items: readonly T[]) => items[Math.floor(random.next() * items.length)] as T;
    this.#cluster = new AgentCluster(this.#pick([0, 3, 20]));
    this.#cluster.onStep = () => this.#checkStops();
  }

  async run(): Promise<void> {
    const rollout = this.#pick([
      undefined,
      { onFailure: 'none' },
      { onFailure: 'pause' },
      { onFailure: 'rollback', deadlineSeconds: 60 },
    ]);
    await this.#put(FILLER, { instances: this.#pick([0, 1]), constraints: [['hostname', 'IS', 'n4']] });
    await this.#put(WEB, { instances: WEB_INSTANCES, cpus: 2, rollout: { minHealthySeconds: 4 } });
    await this.#put(LOGS, {
      instances: this.#pick(['all', 5]),
      rollout,
      healthChecks: this.#pick([[], HTTP_CHECKS]),
      backoffFactor: 2,
      maxLaunchDelaySeconds: 20,
    });
    this.#cluster.advance(MINUTE / 2);
    await this.#put(LOGS, { instances: 'all' });
    for (let step = 0; step < STEPS; step++) {
      await (this.#pick([true, false]) ? this.#changeAgent(this.#pick(AGENT_NAMES)) : this.#changeApps());
      const seconds = this.#pick([0, 1, 3, 8, 20, 60]);
      this.log.push(`  wait ${seconds} s`);
      this.#cluster.advance(seconds * 1000);
    }
    await this.#checkConvergence();
  }

  #put(id: string, fields: object): Promise<void> {
    this.log.push(`put ${id} ${JSON.stringify(fields)}`);
    return this.#cluster.put(id, fields, 0);
  }

  #deploy(id: string, fields: object): Promise<void> {
    return this.#put(id, { ...fields, env: { BUILD: String(++this.#build) } });
  }

  async #changeAgent(agent: AgentName): Promise<void> {
    const state = this.#cluster.states.get(agent);
    const faults = ['lose', 'drain', 'maintain', 'deactivate', 'remove', 'takeOver', 'evacuate', 'evacuate'] as const;
    const next = state === 'deactivated' ? (['restore', 'drain', 'lose'] as const) : (['restore'] as const);
    const verb = this.#pick(state === 'active' ? faults : next);
    this.log.push(`${verb} ${agent}`);
    this.#evacuated.delete(agent);
    await this.#cluster[verb](agent);
    if (verb !== 'evacuate') return;
    const tasks = await this.#cluster.evacuationOf(agent);
    if (tasks.some(({ id, state }) => id === WEB && state === 'moving')) this.#evacuated.add(agent);
  }

  async #changeApps(): Promise<void> {
    const cluster = this.#cluster;
    const action = this.#pick([
      'logs',
      'logs',
      'logs',
      'web',
      'fill',
      'crash',
      'takeover',
      'pause',
      'resume',
      'abort',
    ] as const);
    if (action === 'logs') return this.#deploy(LOGS, { ...GOOD, ...this.#pick(RELEASES) });
    if (action === 'web') return this.#deploy(WEB, { cmd: this.#pick(['good', 'crashing']) });
    if (action === 'fill') return this.#put(FILLER, { instances: this.#pick([0, 1]) });
    const task = action === 'crash' ? this.#pick(cluster.tasksOf(LOGS)) : undefined;
    this.log.push(`${action} ${task?.agent ?? ''}`);
    if (action === 'takeover') cluster.takeOver();
    else if (action !== 'crash') await cluster.api.steer(LOGS, action);
    else if (task !== undefined) cluster.crash(task);
  }

  /** Checks the ready instances that the scheduler has stopped in this step. */
  #checkStops(): void {
    const { states, view } = this.#cluster;
    const instances = [LOGS, WEB].flatMap((id) => [...view.instancesOf(id).values()]);
    for (const instance of instances) {
      if (!this.#ready.has(instance.id) || instance.isRetired !== true) continue;
      if (states.get(instance.place?.agentId as AgentName) === 'maintenance') continue;
      if (instance.appId === LOGS) this.#checkUpdateStop(instance);
      else ok(this.#cluster.readyOf(WEB) >= WEB_INSTANCES, `${instance.id} stops without a ready replacement`);
    }
    this.#ready = new Set(instances.filter(({ isReady }) => isReady).map(({ id }) => id));
  }

  #checkUpdateStop({ id, place, configId }: Instance): void {
    const cluster = this.#cluster;
    const { lastConfigChangeAt, spec } = cluster.view.apps.get(LOGS) ?? {};
    const tasks = cluster.tasksOf(LOGS);
    const isDuplicate = tasks.filter(({ agent }) => agent === place?.agentId).length > 1;
    ok(configId !== lastConfigChangeAt || isDuplicate, `${id} stops although it is current`);
    ok(
      spec?.constraints.length !== 0 || cluster.states.get(place?.agentId as AgentName) === 'active',
      `${id} stops on an agent that cannot restart it`,
    );
    for (const { agent, configuration, instanceId } of tasks) {
      if (agent === place?.agentId || cluster.states.get(agent) !== 'active') continue;
      const other = cluster.view.instancesOf(LOGS).get(instanceId);
      const isBusy = other?.phase === 'stopping' || (configuration === lastConfigChangeAt && other?.isReady !== true);
      ok(!isBusy, `${id} stops while ${instanceId} on ${agent} is being updated`);
    }
  }

  async #checkConvergence(): Promise<void> {
    const cluster = this.#cluster;
    const agentsIn = (state: string) => AGENT_NAMES.filter((name) => cluster.states.get(name) === state);
    if (cluster.states.get('n1') !== 'active') cluster.restore('n1');
    this.#evacuated.delete('n1');
    await this.#put(WEB, { cmd: 'good' });
    await this.#deploy(LOGS, GOOD);
    cluster.advance(5 * MINUTE);
    deepEqual(
      [...cluster.view.deployments.values()].flatMap(({ affectedApps }) => affectedApps).filter((id) => id !== FILLER),
      [],
    );
    for (const { agent } of cluster.tasksOf(WEB)) ok(!this.#evacuated.has(agent), `web never leaves ${agent}`);
    for (const agent of agentsIn('active'))
      ok(agent === 'n4' || cluster.taskOn(LOGS, agent).build === this.#build, `${agent} is outdated`);
    const versions = cluster.view.versionsOf(LOGS).length;
    for (const agent of AGENT_NAMES) if (cluster.states.get(agent) !== 'active') cluster.restore(agent);
    await this.#put(FILLER, { instances: 0 });
    cluster.advance(4 * MINUTE);
    deepEqual(cluster.layoutOf(LOGS), AGENT_NAMES.map((name) => `${name}:v${this.#build}`).join(' '));
    deepEqual([cluster.view.versionsOf(LOGS).length, cluster.tasksOf(WEB).length], [versions, WEB_INSTANCES]);
    for (const id of [LOGS, WEB]) deepEqual(cluster.api.reports(id).app.state, 'running');
  }
}
