/**
 * Interprets golden scripts about apps with persistent volumes. Commands separated by ";" on one line run in the same
 * step.
 *
 *   agents a1 a2
 *   app /db instances=2 version=2 mem=128 unique   creates or force-updates an app; "again" restarts its tasks
 *   delete /db   undo                              `undo` rolls back the running deployment
 *   stop i1   wipe i1
 *   run   fail i1                                  moves all tasks to RUNNING; fails one task
 *   slow   end i1                                  after `slow`, a killed task terminates only on `end`
 *   lose                                           silently drops the next ACCEPT
 *   broken a1   repaired a1                          makes the agent's volume operations fail, or succeed again
 *   silent a1   back a1   gone a1   down a1        `down` shuts the agent down, as for maintenance
 *   disk a1 a3   copy a1 a3                        moves or copies the disk of a1 to a new agent
 *   drain a1   leaves a1 20m   stays a1
 *   deactivate a1   full a1   recovering a1        the agent is not offered, but its tasks run; `stays` ends that
 *   why /db                                        shows the cause of the app's problem
 *   crash   forget i1                              fails over; `forget` first deletes the instance's records
 *   foreign a1                                     adds a volume that belongs to another Marathon
 *   app /db data=200 log=50 ports=0,31050          sets volume sizes (0 removes one) and ports; "auto" enables rollbacks
 *   app /db log=50 on=path                         puts the volume "log" on that type of disk
 *   abort /db   pause /db   add a1 mem:1024        `add` gives the agent more resources
 *   hold   confirm                                 delays the agents' confirmation of resizes, and ends the delay
 *   snapshot   restore   purge i1                  saves and restores the store; `purge` deletes an orphan
 *   prepare /db a2   imported i2 i1                creates volumes for an import; finishes it, in place of i1
 *   secure   erase a1                              gives the framework a principal; destroys the agent's volumes
 *   wait 30s   show /db   disks   sizes   orphans
 *
 * Instances are numbered in order of creation. A volume is named after its instance.
 */

import { assertPresent } from '../../../src/base/assert.js';
import { isRejection } from '../../../src/base/rejection.js';
import { parseDuration } from '../../../src/base/text/duration.js';
import { applyOperation } from '../../../src/offers/resources/operations.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import { describeResize } from '../../../src/services/api/messages/reservation-messages.js';
import type { ServicesChange, ServicesEffect, StoredRecord } from '../../../src/services/core/protocol/protocol.js';
import { appStatusOf } from '../../../src/services/core/read/problems.js';
import { buildReserveOperations } from '../../../src/services/placement/reserved-resources.js';
import type { SchedulerAgent } from '../../../src/services/placement/scheduler-agent.js';
import { appIdFromInstanceId, parseTaskId } from '../../../src/services/records/instance-id.js';
import { taskIdOf } from '../../../src/services/records/instances.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { persistentVolumesOf } from '../../../src/services/spec/app-traits.js';
import type { PersistentVolume } from '../../../src/services/spec/common-spec.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ROLE, resourcesOf } from '../../sim/services/reserving-cluster.js';
import { ResidentSimulation, residentSpec } from '../../sim/services/resident-simulation.js';
import type { GoldenScript } from '../replay.js';

const LINE_DURATION_MS = 10;
const FOREIGN = 'foreign.instance-0';

export class VolumesScript implements GoldenScript {
  readonly #world = new ResidentSimulation({
    onEffect: (effect) => this.#see(effect),
    fateOfAccept: () => this.#fate(),
  });
  readonly #instances: string[] = [];
  #trace: string[] = [];
  #loses = false;
  #snapshot: ReadonlyMap<string, StoredRecord> = new Map();

  run(line: string): readonly string[] {
    this.#trace = [];
    const asked = line.split(';').flatMap((command) => {
      const [verb = '', ...words] = command.trim().split(' ');
      const change = this.#changeOf(verb, words);
      if (change === undefined) this.#happen(verb, words);
      return change === undefined ? [] : [this.#world.ask(change)];
    });
    this.#world.advance(LINE_DURATION_MS);
    const answers = asked.map((id) => this.#world.answers.get(id));
    return [...answers.flatMap((it) => (it?.type === 'refused' ? `refused: ${it.message}` : [])), ...this.#trace];
  }

  #changeOf(verb: string, [id = '', ...words]: readonly string[]): ServicesChange | undefined {
    const { apps, deployments } = this.#world.core.view;
    const app = apps.get(id);
    const change = (spec: AppSpec | null): ServicesChange => {
      const restarts = words.includes('again');
      return { type: 'apps', apps: [{ id, spec, basedOn: app?.version ?? null, restarts }], force: true };
    };
    if (verb === 'app') return change(words.reduce(withWord, app?.spec ?? residentSpec(id)));
    if (verb === 'delete') return change(null);
    if (verb === 'undo') return { type: 'cancel', deploymentId: [...deployments.keys()][0] ?? '', force: false };
    if (verb === 'abort' || verb === 'pause') return { type: 'rollout', appId: id, action: verb };
    if (verb === 'prepare') return { type: 'create-reservation', appId: id, agentId: words[0] ?? '' };
    if (verb === 'purge') return { type: 'delete-orphan', instanceId: this.#idOf(id), agentId: words[0] ?? 'a1' };
    if (verb === 'imported') {
      const [instanceId, insteadOf] = [this.#idOf(id), words[0] && this.#idOf(words[0])];
      return { type: 'finish-import', appId: appIdFromInstanceId(instanceId), instanceId, insteadOf };
    }
    if (verb !== 'stop' && verb !== 'wipe') return undefined;
    return { type: 'kill', instances: [this.#idOf(id)], scale: false, wipe: verb === 'wipe', force: false };
  }

  #happen(verb: string, words: readonly string[]): void {
    const world = this.#world;
    const { cluster } = world;
    const [first = '', second = ''] = words;
    const happenings: Readonly<Record<string, () => unknown>> = {
      agents: () => words.map((name) => world.addAgent(name)),
      run: () =>
        [...cluster.tasks.values()].map(
          ({ id, state }) => state === 'TASK_STAGING' && cluster.update(id, 'TASK_RUNNING'),
        ),
      fail: () => cluster.update(this.#taskOf(first), 'TASK_FAILED'),
      end: () => cluster.update(this.#taskOf(first), 'TASK_KILLED'),
      slow: () => Object.assign(cluster, { dying: new Set() }),
      lose: () => this.#loseNext(),
      broken: () => cluster.broken.add(first),
      repaired: () => cluster.broken.delete(first),
      silent: () => cluster.loseAgent(first, 'unreachable'),
      back: () => cluster.returnAgent(first),
      gone: () => world.markGone(first),
      down: () => world.shutDown(first),
      disk: () => world.moveDisk(first, second),
      copy: () => world.copyDisk(first, second),
      drain: () => this.#drain(first),
      deactivate: () => this.#withhold(first, { isDraining: true }),
      full: () => this.#withhold(first, { isDraining: true, full: 'the disk is full' }),
      recovering: () => this.#withhold(first, { isAway: true, isRecovered: true }),
      why: () => this.#showCause(first),
      leaves: () => world.tellOf(first, { unavailableAt: world.unixMs + msOf(second) }),
      stays: () => [cluster.returnAgent(first), world.tellOf(first)],
      crash: () => world.restart(),
      forget: () => this.#forget(this.#idOf(first)),
      foreign: () => this.#addForeign(first),
      wait: () => world.advance(msOf(first)),
      show: () => this.#show(first),
      add: () => this.#addResources(first, second),
      hold: () => Object.assign(cluster, { delaysResizes: true }),
      confirm: () => Object.assign(cluster, { delaysResizes: false }),
      secure: () => world.post({ kind: 'connected', frameworkId: 'services', principal: 'services' }),
      erase: () => this.#eraseVolumes(first),
      snapshot: () => this.#takeSnapshot(),
      restore: () => this.#restore(),
      sizes: () => this.#showSizes(),
      orphans: () => this.#showOrphans(),
      disks: () => this.#showDisks(),
    };
    assertPresent(happenings[verb], `unknown command: ${verb}`)();
  }

  /** Adds resources to an agent. "path:100" and "mount:100" are disks. */
  #addResources(agentId: string, text: string): void {
    const { totals } = this.#world.cluster;
    const [name = '', size] = text.split(':');
    const source = { type: name.toUpperCase() as 'PATH', [name]: { root: `/${name}` } };
    const disk: mesos.Resource = { name: 'disk', type: 'SCALAR', scalar: { value: Number(size) }, disk: { source } };
    const added = name === 'path' || name === 'mount' ? Resources.of([disk]) : resourcesOf(text);
    totals.set(agentId, assertPresent(totals.get(agentId), agentId).add(added));
  }

  #eraseVolumes(agentId: string): void {
    const { totals } = this.#world.cluster;
    const resources = assertPresent(totals.get(agentId), agentId).toWire();
    totals.set(agentId, Resources.of(resources.map(({ disk: _, ...plain }) => plain)));
  }

  #takeSnapshot(): void {
    this.#snapshot = new Map(this.#world.stored);
  }

  #restore(): void {
    this.#world.restoreCount++;
    this.#world.stored.clear();
    for (const [key, record] of this.#snapshot) this.#world.stored.set(key, record);
    this.#world.restart();
  }

  #loseNext(): void {
    this.#loses = true;
  }

  #fate(): 'arrives' | 'lost' {
    const fate = this.#loses ? 'lost' : 'arrives';
    this.#loses = false;
    return fate;
  }

  #withhold(name: string, state: Partial<SchedulerAgent>): void {
    assertPresent(this.#world.cluster.agents.get(name), name).standing = state.isAway ? 'silent' : 'draining';
    this.#world.tellOf(name, state);
  }

  #drain(name: string): void {
    const { cluster } = this.#world;
    this.#withhold(name, { isDraining: true });
    for (const task of [...cluster.tasks.values()])
      if (task.agentId === name) cluster.update(task.id, 'TASK_KILLED', { reason: 'REASON_AGENT_DRAINING' });
  }

  #forget(id: string): void {
    for (const kind of ['instance', 'reservation']) this.#world.stored.delete(`${kind} ${id}`);
    this.#world.restart();
  }

  #addForeign(name: string): void {
    const { totals } = this.#world.cluster;
    const disk = { persistence: { id: 'foreign#data#0' }, volume: { container_path: 'data', mode: 'RW' } } as const;
    const volumes = resourcesOf('disk:10')
      .toWire()
      .map((resource) => ({ ...resource, disk }));
    for (const operation of buildReserveOperations(volumes, { frameworkId: 'other', instanceId: FOREIGN, role: ROLE })
      .operations) {
      const total = applyOperation(assertPresent(totals.get(name), name), operation);
      if (isRejection(total)) throw new Error(total.message);
      totals.set(name, total);
    }
  }

  /* -------------------------------------------------------------- names */

  #idOf(name: string): string {
    return assertPresent(this.#instances[Number(name.slice(1)) - 1], `no instance ${name}`);
  }

  #taskOf(name: string): string {
    const { view } = this.#world.core;
    const [instance] = [...view.apps.keys()].flatMap((app) => view.instancesOf(app).get(this.#idOf(name)) ?? []);
    return taskIdOf(assertPresent(instance, `no instance ${name}`));
  }

  #nameOf(id: string): string {
    if (id === FOREIGN) return 'another Marathon';
    const at = this.#instances.indexOf(id);
    return `i${at === -1 ? this.#instances.push(id) : at + 1}`;
  }

  #ownerOf({ reservation, reservations }: mesos.Resource): string {
    const labels = (reservations?.[0] ?? reservation)?.labels?.labels;
    return this.#nameOf(labels?.find(({ key }) => key === 'marathon_task_id')?.value ?? '');
  }

  #taskName(taskId: string): string {
    const { incarnation, instanceId } = assertPresent(parseTaskId(taskId), taskId);
    return `${this.#nameOf(instanceId)}${incarnation === 1 ? '' : ` (task ${incarnation})`}`;
  }

  /* -------------------------------------------------------------- the trace */

  #show(appId: string): void {
    const { view } = this.#world.core;
    for (const reservation of view.reservationsOf(appId)) {
      const { instanceId, isImporting, isSpare, obstacle, place, reason, resize, state } = reservation;
      const phase = view.instancesOf(appId).get(instanceId)?.phase ?? (isSpare === true ? 'spare' : undefined);
      const words = [`${state} on ${place.host}`, phase, obstacle && `its agent: ${obstacle}`];
      words.push(isImporting && (reason ?? 'importing'), resize && describeResize(reservation, resize));
      this.#trace.push(`${this.#nameOf(instanceId)}: ${words.filter(Boolean).join(', ')}`);
    }
  }

  #showCause(appId: string): void {
    const { core, unixMs } = this.#world;
    const { problem } = appStatusOf(core.view, assertPresent(core.view.apps.get(appId), appId), unixMs);
    this.#trace.push(problem === undefined ? 'no problem' : `${problem.code}: ${problem.cause}`);
  }

  #showOrphans(): void {
    for (const { host, instanceId, isPartial, volumes } of this.#world.core.view.orphans())
      this.#trace.push(
        `orphaned on ${host}: ${isPartial ? 'part' : 'all'} of ${this.#nameOf(instanceId)}, with ${volumes.map(({ containerPath }) => containerPath)}`,
      );
  }

  #showSizes(): void {
    const reserved = this.#world.cluster.reserved().toWire();
    const format = ({ disk, name, ranges, scalar }: mesos.Resource) =>
      `${disk?.volume?.container_path ?? name}=${scalar?.value ?? ranges?.range?.map(({ begin, end }) => (begin === end ? begin : `${begin}-${end}`))}`;
    for (const owner of [...new Set(reserved.map((one) => this.#ownerOf(one)))].sort())
      this.#trace.push(
        `${owner} has ${reserved
          .filter((one) => this.#ownerOf(one) === owner)
          .map(format)
          .sort()
          .join(' ')}`,
      );
  }

  #showDisks(): void {
    for (const [agent, total] of this.#world.cluster.totals) {
      const reserved = total.reserved().toWire();
      const owners = [...new Set(reserved.map((resource) => this.#ownerOf(resource)))].sort();
      const volumes = new Set(reserved.filter(({ disk }) => disk !== undefined).map((it) => this.#ownerOf(it)));
      const words = owners.map((owner) => (volumes.has(owner) ? owner : `${owner} without a volume`));
      this.#trace.push(`${agent} has ${words.join(', ') || 'nothing'}`);
    }
  }

  #see(effect: ServicesEffect): void {
    if (effect.type === 'persist') return;
    if (effect.kind === 'accept') this.#trace.push(effect.operations.map((one) => this.#describe(one)).join(', '));
    else if (effect.kind === 'free-resources')
      this.#trace.push(`without an offer: ${effect.operations.map((one) => this.#describe(one)).join(', ')}`);
    else if (effect.kind === 'kill') this.#trace.push(`kill ${this.#taskName(effect.taskId)}`);
    else if (effect.kind === 'log' && effect.level === 'warn') this.#trace.push(`warns: ${effect.message}`);
    else if (effect.kind === 'publish' && effect.event.type === 'deployment_success') this.#trace.push('deployed');
  }

  #describe({
    create,
    destroy,
    grow_volume,
    launch,
    reserve: reserving,
    type,
    unreserve,
  }: mesos.Offer_Operation): string {
    const tasks = launch?.task_infos ?? [];
    if (tasks[0] !== undefined)
      return `launch ${tasks.map(({ task_id }) => this.#taskName(task_id.value)).join(' ')} on ${tasks[0].agent_id.value}`;
    const [first] = reserving?.resources ??
      unreserve?.resources ??
      create?.volumes ??
      destroy?.volumes ?? [grow_volume?.volume];
    return `${type?.toLowerCase()} ${this.#ownerOf(assertPresent(first, 'an operation has resources'))}`;
  }
}

function msOf(text: string): number {
  const ms = parseDuration(text);
  if (isRejection(ms)) throw new Error(ms.message);
  return ms;
}

function withWord(spec: AppSpec, word: string): AppSpec {
  const [key = '', value] = word.split('=');
  if (key === 'unique') return { ...spec, constraints: [['hostname', 'UNIQUE']] };
  if (key === 'auto')
    return {
      ...spec,
      rollout: {
        onFailure: 'rollback',
        canary: 0,
        drainSeconds: 0,
        autoPromote: false,
        minHealthySeconds: 0,
        deadlineSeconds: 60,
      },
    };
  if (key === 'ports') {
    const { portDefinitions, requirePorts } = residentSpec(spec.id, {}, { ports: value?.split(',').map(Number) ?? [] });
    return { ...spec, portDefinitions, requirePorts };
  }
  if (key === 'data' || key === 'log') return withVolume(spec, key, { size: Number(value) });
  if (key === 'on') return withVolume(spec, 'log', { type: value as 'path' });
  if (key === 'version') return { ...spec, env: { VERSION: value ?? '' } };
  return value === undefined ? spec : { ...spec, [key]: Number(value) };
}

function withVolume(spec: AppSpec, containerPath: string, change: Partial<PersistentVolume>): AppSpec {
  const volumes = new Map(persistentVolumesOf(spec).map((volume) => [volume.containerPath, volume]));
  const persistent: PersistentVolume = {
    size: 0,
    type: 'root',
    constraints: [],
    ...volumes.get(containerPath)?.persistent,
    ...change,
  };
  if (persistent.size === 0) volumes.delete(containerPath);
  else volumes.set(containerPath, { containerPath, mode: 'RW', persistent });
  return { ...spec, container: { type: 'MESOS', volumes: [...volumes.values()] } };
}
