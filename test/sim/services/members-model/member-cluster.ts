/** The data model's machines with what members need: checks, slow exits, faults that the master notices late, and drains. */
import { assertPresent } from '../../../../src/base/assert.js';
import { type Random, seededRandom, shuffle } from '../../../../src/base/random.js';
import type {
  ProbeResult,
  ProbeTarget,
  ServicesEffect,
  ServicesEvent,
} from '../../../../src/services/core/protocol/protocol.js';
import { buildScope } from '../../../../src/services/core/read/build-scope.js';
import { parseTaskId } from '../../../../src/services/records/instance-id.js';
import { assignServicePorts } from '../../../../src/services/spec/network/service-ports.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import type { Writer } from '../data-model/oracle.js';
import { type Machine, World } from '../data-model/world.js';
import { type CheckOutcome, Databases, type MemberTask } from './databases.js';
import type { CheckResult, Oracle } from './oracle.js';
import { type MemberProgram, SCOPE, type Service } from './project-file.js';

/**
 * Each fault disconnects the agent. A partition also cuts the machine off from its peers, a hidden machine is cut off
 * only from the masters, and the tasks of a crashed agent still answer checks.
 */
export type Fault = 'power cut' | 'partition' | 'hidden machine' | 'agent crash';

export interface AgentCondition {
  mode: 'active' | 'deactivated' | 'drained';
  fault?: { readonly kind: Fault; unreachableAtMs: number; isRecovered?: true } | undefined;
}

interface Probe {
  readonly target: ProbeTarget;
  readonly check: ProbeResult['check'];
  readonly isLeaderCheck: boolean;
  last?: CheckOutcome;
}

const HOSTS = ['m1', 'm2', 'm3', 'm4'];
/** When the master marks a silent agent unreachable, in ms: in general, and after an election. */
const [PING_TIMEOUT_MS, REREGISTRATION_MS] = [75_000, 600_000];
const RESULTS = {
  passed: { isGood: true, status: 200 },
  failed: { isGood: false, status: 503, cause: 'status 503' },
  silent: { isGood: false, isSilent: true, cause: 'timed out' },
} as const;

export class MemberCluster extends World {
  readonly databases: Databases;
  /** The scheduler crashes after it has stored its next decision of this kind, and before it acts on it. */
  crashesBefore: 'accept' | 'kill' | 'scopes-changed' | undefined;
  readonly #conditions = new Map<string, AgentCondition>(HOSTS.map((host) => [host, { mode: 'active' }]));
  /** By instance id and kind of check. */
  readonly #probes = new Map<string, Probe>();
  /** Every task that has started, by its instance id and incarnation. */
  readonly #started = new Map<string, MemberTask>();
  /** By task id. */
  readonly #unreportedExits = new Map<string, 'TASK_FAILED' | 'TASK_KILLED'>();
  readonly #checkResults = new WeakMap<ProbeResult, CheckResult>();
  readonly #random: Random;
  readonly #oracle: Oracle;
  readonly #log: (line: string) => void;
  #events: readonly ServicesEvent[] = [];
  #isScopeDue = true;
  #hasChanged = false;

  constructor(seed: number, oracle: Oracle, log: (line: string) => void) {
    const ignore = () => {};
    const taskStarted = (writer: Writer) => this.#start(writer);
    const observer = {
      taskStarted,
      write: ignore,
      check: ignore,
      cloned: ignore,
      dataLost: ignore,
      machineLeft: ignore,
    };
    super(seed, HOSTS, observer, ignore, {
      core: { assignServicePorts },
      onStep: (step) => this.#observe(step()),
      crashes: (effect) => this.#crashes(effect),
    });
    [this.#random, this.#oracle] = [seededRandom(seed + 1), oracle];
    this.#log = (line) => log(`${Math.floor(this.elapsedMs / 1000)} s: ${line}`);
    const isIsolated = (host: string) => this.conditionOf(host).fault?.kind === 'partition';
    this.databases = new Databases(this.#random, isIsolated, (service) => this.countOf(service));
    this.cluster.dying = new Set();
  }

  override tellOf(...[id, changes]: Parameters<World['tellOf']>): void {
    super.tellOf(id, { ip: `10.0.0.${id[1]}`, ...changes });
  }

  override step(events: readonly ServicesEvent[]): void {
    this.#events = events;
    super.step(events);
  }

  /** A takeover includes an election, so the new master knows disconnected agents only from its registry. */
  override restart(): void {
    // The base class restarts before this one has its fields.
    if (#probes in this) {
      this.#probes.clear();
      this.#isScopeDue = true;
      this.#oracle.schedulerReplaced();
      for (const machine of this.machines) {
        const { fault } = this.conditionOf(machine.host);
        if (fault === undefined || this.cluster.agents.get(machine.agentId)?.standing !== 'silent') continue;
        Object.assign(fault, { isRecovered: true, unreachableAtMs: this.elapsedMs + REREGISTRATION_MS });
        this.#announce(machine);
      }
    }
    super.restart();
  }

  conditionOf(host: string): AgentCondition {
    return assertPresent(this.#conditions.get(host), host);
  }

  /** The number of members that `app show` reports as wanted. */
  countOf(service: Service): number {
    return this.core.view.apps.get(`/shop/${service}`)?.spec.instances ?? 0;
  }

  tasksOn(host: string): readonly MemberTask[] {
    return [...this.databases.tasks.values()].filter((task) => task.host === host);
  }

  setMode(machine: Machine, mode: AgentCondition['mode']): void {
    this.conditionOf(machine.host).mode = mode;
    this.#announce(machine);
    this.settle();
  }

  injectFault(machine: Machine, kind: Fault): void {
    this.conditionOf(machine.host).fault = { kind, unreachableAtMs: this.elapsedMs + PING_TIMEOUT_MS };
    machine.state = 'unreachable';
    if (kind === 'power cut') this.#powerOff(machine);
    this.#announce(machine);
  }

  /** The operator has made sure that the machine is off. */
  removeMachine(machine: Machine): void {
    this.#powerOff(machine);
    this.#conditions.set(machine.host, { mode: 'active' });
    this.setState(machine, 'gone');
  }

  /** Ends a machine's fault. One that was marked as gone returns with its disk, as a new agent. */
  heal(machine: Machine): void {
    if (machine.state === 'gone') {
      this.setState(machine, 'up');
      return;
    }
    this.conditionOf(machine.host).fault = undefined;
    machine.state = 'up';
    for (const { agentId, id } of this.cluster.tasks.values())
      if (agentId === machine.agentId && this.#hasVanished(id))
        this.cluster.update(id, this.#unreportedExits.get(id) ?? 'TASK_GONE');
    this.cluster.returnAgent(machine.agentId);
    this.#announce(machine);
  }

  exit(task: MemberTask, state: 'TASK_FAILED' | 'TASK_KILLED'): void {
    this.#log(`${task.name} exits`);
    this.databases.tasks.delete(task.id);
    // The master learns nothing from a disconnected agent.
    if (this.conditionOf(task.host).fault === undefined) this.cluster.update(task.id, state);
    else this.#unreportedExits.set(task.id, state);
    this.#hasChanged = true;
  }

  /** Advances the time, and runs one round of checks. Returns whether anything has changed, or is about to. */
  tick(ms: number): boolean {
    const { cluster, databases } = this;
    this.elapsedMs += ms;
    cluster.unixMs = this.unixMs;
    this.#hasChanged = false;
    for (const machine of this.machines) this.#expire(machine);
    for (const id of cluster.dying ?? []) {
      if (this.#random.next() < 0.25) continue;
      const task = databases.tasks.get(id);
      if (task !== undefined) this.exit(task, 'TASK_KILLED');
      else if (!this.#hasVanished(id)) cluster.update(id, 'TASK_KILLED');
      cluster.dying?.delete(id);
    }
    if (databases.elect()) this.#hasChanged = true;
    this.#runChecks();
    this.settle();
    return this.#hasChanged || (cluster.dying?.size ?? 0) > 0;
  }

  #hasVanished(taskId: string): boolean {
    return !this.databases.tasks.has(taskId) && parseTaskId(taskId) !== undefined;
  }

  #powerOff({ host }: Machine): void {
    for (const { id } of this.tasksOn(host)) this.databases.tasks.delete(id);
  }

  #expire(machine: Machine): void {
    const { fault } = this.conditionOf(machine.host);
    if (fault === undefined || fault.unreachableAtMs > this.elapsedMs) return;
    if (this.cluster.agents.get(machine.agentId)?.standing === 'unreachable') return;
    this.#log(`${machine.host} is unreachable`);
    this.#oracle.covered.add('unreachable agent');
    this.cluster.loseAgent(machine.agentId, 'unreachable');
    this.#announce(machine);
  }

  /** Applies an agent's condition to the master, and reports it to the scheduler. */
  #announce({ agentId, host }: Machine): void {
    const { fault, mode } = this.conditionOf(host);
    const agent = assertPresent(this.cluster.agents.get(agentId), agentId);
    const isUnreachable = agent.standing === 'unreachable';
    if (!isUnreachable) agent.standing = fault ? 'silent' : mode === 'active' ? 'registered' : 'draining';
    this.cluster.rescindOffersOf(agentId);
    const absence = fault && { isAway: true, isUnreachable, isRecovered: fault.isRecovered && !isUnreachable };
    this.tellOf(agentId, { isDraining: mode !== 'active', ...absence, ...(fault?.isRecovered && { ip: undefined }) });
    if (mode === 'drained') for (const { id } of this.tasksOn(host)) this.cluster.kill(id);
  }

  #start({ host, mounts, taskId: id, program: given }: Writer): void {
    const program = given as MemberProgram;
    const { directory } = assertPresent(mounts[0], 'a member has a volume');
    const name = `${program.service}-${program.index}`;
    const task = { id, name, index: Number(program.index), host, program, directory };
    const { incarnation, instanceId } = assertPresent(parseTaskId(id), id);
    this.#log(`${name} starts on ${host} with version ${program.version} and rows [${directory.rows}]`);
    this.#oracle.taskStarted(task, this.databases.tasks.values());
    this.#started.set(`${instanceId} ${incarnation}`, task);
    if (!program.crashes) this.databases.tasks.set(id, task);
    this.#hasChanged ||= !program.crashes;
  }

  /** Results that repeat the last one are mostly left out. New ones may be late, and arrive in any order. */
  #runChecks(): void {
    const results: ProbeResult[] = [];
    for (const probe of this.#probes.values()) {
      const { check, isLeaderCheck, target } = probe;
      const { incarnation, instanceId } = target;
      const task = this.#started.get(`${instanceId} ${incarnation}`);
      if (task === undefined) continue;
      const outcome = this.#outcomeOf(task, isLeaderCheck);
      const isNew = outcome !== probe.last;
      this.#hasChanged ||= isNew;
      const isClaim = isLeaderCheck && outcome === 'passed';
      if (this.#random.next() < (isNew || isClaim ? 0.1 : 0.85)) continue;
      if (isNew) this.#log(`${task.name}: ${isLeaderCheck ? 'leader' : 'health'} check ${outcome}`);
      probe.last = outcome;
      const result = { instanceId, incarnation, check, target, ...RESULTS[outcome] };
      this.#checkResults.set(result, { task, isLeaderCheck, outcome });
      results.push(result);
    }
    shuffle(results, this.#random);
    if (results.length > 1 && this.#random.next() < 0.2) {
      const { crashCount } = this;
      this.post({ kind: 'probed', results: results.splice(0, results.length >> 1) });
      this.settle();
      if (this.crashCount !== crashCount) return;
    }
    if (results.length > 0) this.post({ kind: 'probed', results });
  }

  #outcomeOf(task: MemberTask, isLeaderCheck: boolean): CheckOutcome {
    const { databases } = this;
    const { kind = 'agent crash' } = this.conditionOf(task.host).fault ?? {};
    if (kind !== 'agent crash' || this.machineOf(task.host).state === 'gone') return 'silent';
    if (!databases.tasks.has(task.id)) return 'silent';
    return (isLeaderCheck ? databases.claimsLeadership(task) : databases.isHealthy(task)) ? 'passed' : 'failed';
  }

  #crashes({ kind }: ServicesEffect): boolean {
    if (kind !== this.crashesBefore) return false;
    this.#log(`The scheduler crashes before its ${kind}`);
    this.#oracle.covered.add(`crash before ${kind}`);
    this.crashesBefore = undefined;
    this.#hasChanged = true;
    return true;
  }

  /** Shows the oracle what the scheduler has received and sent in one step. */
  #observe(effects: readonly ServicesEffect[]): void {
    const oracle = this.#oracle;
    for (const event of this.#events) this.#observeEvent(event);
    oracle.forgetAbandoned(this);
    const killed: string[] = [];
    for (const effect of effects) {
      if (effect.kind === 'kill') killed.push(effect.taskId);
      else if (effect.kind === 'scopes-changed') this.#isScopeDue = true;
      else if (effect.kind === 'probe' || effect.kind === 'probe-leader')
        this.#setProbe(effect.target, effect.kind === 'probe-leader');
    }
    if (killed.length > 0) oracle.killsSent(killed, this);
    this.#hasChanged ||= killed.some((id) => this.cluster.agents.get(this.#agentOf(id))?.standing === 'registered');
    const { view } = this.core;
    // These are the conditions under which the shell publishes scopes.
    if (!view.framework.isConnected || !view.hasAgentList) return;
    if (this.#isScopeDue) oracle.scopeSent(buildScope(view, SCOPE).scope);
    this.#isScopeDue = false;
    oracle.checkLeaderName();
  }

  #agentOf(taskId: string): string {
    return this.cluster.tasks.get(taskId)?.agentId ?? '';
  }

  #observeEvent(event: ServicesEvent): void {
    const oracle = this.#oracle;
    const report = (taskId: string, { state }: { readonly state: Parameters<typeof isTerminal>[0] }) =>
      oracle.statusReceived(
        taskId,
        isTerminal(state) ? 'ended' : state === 'TASK_UNREACHABLE' ? 'unreachable' : 'live',
      );
    if (event.kind === 'status') report(event.status.task_id.value, event.status);
    else if (event.kind === 'digest')
      for (const { status, task_ids = [] } of event.digest.groups ?? []) for (const id of task_ids) report(id, status);
    else if (event.kind === 'probed')
      for (const result of event.results)
        oracle.resultReceived(assertPresent(this.#checkResults.get(result), 'result'));
  }

  #setProbe(target: ProbeTarget, isLeaderCheck: boolean): void {
    const key = `${target.instanceId} ${isLeaderCheck}`;
    const task = this.#started.get(`${target.instanceId} ${target.incarnation}`);
    const [first] = target.checks;
    if (first === undefined) this.#probes.delete(key);
    else this.#probes.set(key, { target, check: first.check, isLeaderCheck });
    if (task !== undefined && isLeaderCheck) this.#oracle.leaderCheckChanged(task);
    this.#hasChanged ||= first !== undefined && task?.program.crashes === false;
  }
}
