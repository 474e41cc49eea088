/**
 * The names below `mesos`, as mesos-dns has them. A name is taken apart when it is asked for, and its records are made as they are taken. Pure.
 *
 * Invariant: a question costs its answer, `MAX_DRAWN` tasks or agents at most.
 */
import type { Random } from '../../base/random.js';
import type { Endpoint } from '../../net/address.js';
import { labelOf } from '../spec/dns-label.js';
import { Bag } from './bag.js';
import { hostOf, type IndexedTask, TaskIndex } from './task-index.js';

export const DOMAIN = 'mesos';

export type Finding =
  | { readonly kind: 'address'; readonly ip: string }
  | { readonly kind: 'service'; readonly port: number; readonly target: string }
  /** No record, but there are names below it: resolvers that are told otherwise would not ask for those (RFC 8020). */
  | { readonly kind: 'parent' }
  /** There may be records of which nobody has told yet. */
  | { readonly kind: 'untold' };

export interface Host {
  readonly ips: readonly string[];
  readonly port: number;
}

export interface Masters {
  /** In the order of their numbers. */
  readonly all: readonly Host[];
  readonly leader: Host | undefined;
}

/** About as many addresses as the longest message holds. */
const MAX_DRAWN = 4_000;
const PARENT: Finding = { kind: 'parent' };
const UNTOLD: Finding = { kind: 'untold' };
const PARENTS = /^(?:_tcp|_udp|(?:_tcp\.|_udp\.)?marathon(?:\.slave)?|slave)$/;
const OF_TASKS = /^(.+)\.marathon(\.slave)?$/;
/** "_http._web.shop._tcp", with or without the first. */
const SERVICE = /^(?:_([^.]+)\.)?_([^_]+)\._(tcp|udp)$/;

export class Zone {
  readonly tasks = new TaskIndex();
  /** All have been told once; from then on it is what was last known. */
  hasTasks = false;
  hasAgents = false;
  masters: Masters | undefined;
  scheduler: Host | undefined;
  /** Of whoever answers. */
  ownIps: readonly string[] = [];
  /** undefined: it has not come back to the master that leads now. */
  readonly #agents = new Map<string, Endpoint | undefined>();
  readonly #agentIds = new Bag<string>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  agentIds(): Iterable<string> {
    return this.#agents.keys();
  }

  /** Without `at` it is where it was. */
  putAgent(id: string, at: Endpoint | undefined): void {
    this.#agents.set(id, at ?? this.#agents.get(id));
    this.#agentIds.add(id);
  }

  /** Its tasks are not handed out either. */
  removeAgent(id: string): void {
    this.#agents.delete(id);
    this.#agentIds.delete(id);
  }

  /** `name`: in lower case, without the domain. Tasks and agents in random order; a record may come twice. Nothing: there is no such name. */
  *find(name: string): Generator<Finding, void> {
    if (PARENTS.test(name)) yield PARENT;
    yield* this.#ofCluster(name);
    const [, below, slave] = OF_TASKS.exec(name) ?? [];
    if (below === undefined) return;
    if (!this.hasTasks || !this.hasAgents) yield UNTOLD;
    else yield* this.#ofTasks(below, slave !== undefined);
  }

  #ofCluster(name: string): Iterable<Finding> {
    const { masters, scheduler } = this;
    switch (name) {
      case 'ns1':
        return addresses(this.ownIps);
      case 'leader':
        return addresses(masters?.leader?.ips);
      case '_leader._tcp':
      case '_leader._udp':
        return [service(masters?.leader, 'leader')];
      case 'master':
        return addresses(masters?.all.flatMap(({ ips }) => ips));
      case 'marathon':
        return addresses(scheduler?.ips);
      case '_framework._tcp.marathon':
        return [service(scheduler, 'marathon')];
      case 'slave':
        return this.#ofAgents(({ ip }) => ({ kind: 'address', ip }));
      case '_slave._tcp':
        return this.#ofAgents((agent) => service(agent, 'slave'));
      default: {
        const [, number] = /^master(0|[1-9]\d*)$/.exec(name) ?? [];
        if (number === undefined || Number(number) >= (masters?.all.length ?? Number.POSITIVE_INFINITY)) return [];
        return addresses(masters?.all[Number(number)]?.ips);
      }
    }
  }

  *#ofAgents(findingOf: (agent: Endpoint) => Finding): Generator<Finding, void> {
    if (!this.hasAgents) yield UNTOLD;
    for (const id of this.#agentIds.draw(MAX_DRAWN, this.#random)) {
      const agent = this.#agents.get(id);
      yield agent === undefined ? UNTOLD : findingOf(agent);
    }
  }

  *#ofTasks(name: string, isOfAgent: boolean): Generator<Finding, void> {
    if (this.tasks.isEnd(name.replace(/\._(?:tcp|udp)$/, ''))) yield PARENT;
    const [, portName, taskName, protocol] = SERVICE.exec(name) ?? [];
    // The name of an instance comes first, or an app with that name would receive the clients that an SRV record sends to the instance.
    const single = this.tasks.single(name);
    const named = single.length > 0 ? single : this.tasks.named(taskName ?? name)?.draw(MAX_DRAWN, this.#random);
    for (const task of named ?? []) {
      if (!this.#agents.has(task.agentId)) continue;
      if (protocol === undefined) yield* this.#addressesOf(task, isOfAgent);
      else if (!isOfAgent) yield* servicesOf(task, protocol, portName);
      else if (portName === undefined) yield* servicesOnAgent(task);
    }
  }

  #addressesOf({ addresses: own, agentId }: IndexedTask, isOfAgent: boolean): readonly Finding[] {
    if (!isOfAgent && own?.length !== 0) return addresses(own);
    const agent = this.#agents.get(agentId);
    return addresses(agent && [agent.ip]);
  }
}

/** Whatever has a name has an address: without one it is not known yet. */
function addresses(ips: readonly string[] = []): readonly Finding[] {
  return ips.length === 0 ? [UNTOLD] : ips.map((ip) => ({ kind: 'address', ip }));
}

function service(at: { readonly port: number } | undefined, target: string): Finding {
  return at === undefined ? UNTOLD : { kind: 'service', port: at.port, target };
}

/** A port of the agent goes with the agent's address: at a task's own address, where mesos-dns would lead, nobody listens on it. */
function* servicesOf(task: IndexedTask, protocol: string, portName: string | undefined): Generator<Finding, void> {
  for (const { isOfAgent, name = '', number, protocols } of task.ports) {
    if (!protocols.some((each) => each === protocol) || (portName !== undefined && labelOf(name) !== portName))
      continue;
    const isElsewhere = isOfAgent && task.addresses?.length !== 0;
    yield { kind: 'service', port: number, target: `${hostOf(task)}.marathon${isElsewhere ? '.slave' : ''}` };
  }
}

/** For both protocols: an agent gives away numbers. */
function* servicesOnAgent(task: IndexedTask): Generator<Finding, void> {
  for (const { isOfAgent, number } of task.ports)
    if (isOfAgent) yield { kind: 'service', port: number, target: `${hostOf(task)}.marathon.slave` };
}
