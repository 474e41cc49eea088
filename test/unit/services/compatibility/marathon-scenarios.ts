/** Scenarios that run a definition through the real placement, core or prober. Each returns what a cluster or a task would observe. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { vi } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import type { ProbeResult, ProbeTarget } from '../../../../src/services/core/protocol/protocol.js';
import { buildScope } from '../../../../src/services/core/read/build-scope.js';
import { listBackupSubjects, planBackups } from '../../../../src/services/core/state/backup-jobs.js';
import { DEFAULT_STABILITY_PERIOD_MS } from '../../../../src/services/diagnosis/failure-streak.js';
import type { GroupSettings } from '../../../../src/services/formats/marathon/read-group.js';
import { Prober } from '../../../../src/services/shell/prober.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { routesOf } from '../../../../src/services/spec/network/routes.js';
import { assignServicePorts, servicePortsOf } from '../../../../src/services/spec/network/service-ports.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { STEADY_AFTER_SECS } from '../../../../src/wire/usage.js';
import { ROLE } from '../../../sim/services/reserving-cluster.js';
import { ResidentSimulation } from '../../../sim/services/resident-simulation.js';
import { ServicesSimulation } from '../../../sim/services/services-simulation.js';
import { silentLogger } from '../../http/fixture.js';
import { appSpec, demandOf, matchOffers, offerOf, passInput, schedulerAgentsOf } from '../placement/small-cluster.js';

export const DATABASE = appSpec({ id: '/data/db', instances: 1 });

export function launch(spec: AppSpec) {
  const offer = offerOf('a', { role: spec.role, gpus: spec.gpus });
  offer.resources?.push(mountDisk('/small', 500), mountDisk('/large', 900));
  const cluster = {
    agents: schedulerAgentsOf([offer], { features: { docker: true } }),
    reserver: { frameworkId: 'f' },
  };
  const { placed } = matchOffers(passInput([demandOf(spec, spec.instances)], [offer], cluster));
  return placed.map(({ group, operations, task }) => ({ group, operations, task }));
}

function mountDisk(root: string, value: number): mesos.Resource {
  return { name: 'disk', type: 'SCALAR', scalar: { value }, disk: { source: { type: 'MOUNT', mount: { root } } } };
}

/** A scheduler in virtual time that records its launches, kills and number of instances. */
export class Timeline {
  readonly events: string[] = [];
  readonly probes: ProbeTarget[] = [];
  readonly world: ServicesSimulation = new ServicesSimulation({
    onEffect: (effect) => {
      if (effect.kind === 'accept') this.events.push(`launch ${effect.taskIds}`);
      if (effect.kind === 'kill') this.events.push(`kill ${effect.taskId}`);
      if (effect.kind === 'probe') this.probes.push(effect.target);
    },
  });

  constructor() {
    for (const id of ['a', 'b']) this.world.cluster.addAgent(id, 100);
  }

  deploy(specs: readonly AppSpec[], groups: readonly GroupSettings[] = []): this {
    const apps = specs.map((spec) => ({
      id: spec.id,
      spec,
      basedOn: this.world.core.view.apps.get(spec.id)?.version ?? null,
    }));
    this.world.ask({ type: 'apps', apps, groups, force: true });
    return this;
  }

  /** Each second, one staging task moves to `state`. Tasks therefore differ in age. */
  run(seconds: number, state: mesos.TaskState = 'TASK_RUNNING'): this {
    const { cluster, core } = this.world;
    for (let second = 0; second < seconds; second++) {
      this.world.advance(1_000);
      this.events.push(`${core.view.instancesOf('/web').size} instances`);
      const staging = [...cluster.tasks.values()].find((task) => task.state === 'TASK_STAGING');
      if (staging !== undefined) cluster.update(staging.id, state);
    }
    return this;
  }
}

/** Deploys next to a database, scales down, and loses the agents. */
function instances(spec: AppSpec) {
  const timeline = new Timeline()
    .deploy([spec, DATABASE])
    .run(6)
    .deploy([{ ...spec, instances: 1 }])
    .run(8);
  for (const id of ['a', 'b']) timeline.world.cluster.loseAgent(id, 'unreachable');
  timeline.world.cluster.addAgent('c', 100);
  return timeline.run(12).events;
}

/** Probes a local server once, in place of the task. The clock stands still, so the timers show the timeout and the interval. */
async function readiness(spec: AppSpec) {
  const { probes, world } = new Timeline().deploy([spec]).run(3);
  const [target] = probes;
  if (target === undefined) return 'the port is not probed';
  const paths: unknown[] = [];
  const server = createServer((request, response) => {
    paths.push(request.url);
    response.end('ready');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const clock = { now: () => ({ monotonicMs: 0, unixMs: 0 }) };
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  let prober: Prober | undefined;
  const results = await new Promise<readonly ProbeResult[]>((post) => {
    prober = new Prober({ clock, logger: silentLogger, ipOf: () => undefined, post });
    prober.watch({ ...target, checks: target.checks.map((check) => ({ ...check, ...address })) });
  });
  const delays = timers.mock.calls.map(([, ms = 0]) => ms).filter((ms) => ms >= 10_000);
  timers.mockRestore();
  prober?.close();
  server.close();
  world.post({ kind: 'probed', results });
  world.settle();
  const instance = assertPresent(world.core.view.instancesOf(spec.id).get(target.instanceId), 'it is still running');
  return { paths, delays, result: instance.readiness };
}

/** Returns the labels that the core adds to a task for the master. */
function labels(spec: AppSpec) {
  const launches: unknown[] = [];
  const world = new ResidentSimulation({
    onEffect: (effect) => effect.kind === 'accept' && launches.push(effect.operations),
  });
  world.addAgent('a');
  world.ask({ type: 'apps', apps: [{ id: spec.id, spec: { ...spec, role: ROLE }, basedOn: null }], force: true });
  world.advance(1_000);
  return JSON.stringify(launches).match(/"key":"mesoctl\.[^}]+/g);
}

export const SCENARIOS: Readonly<Record<string, (spec: AppSpec) => unknown>> = {
  launch,
  instances,
  readiness,
  labels,
  routes: routesOf,
  scope: (spec) =>
    buildScope(new Timeline().deploy([spec]).run(4).world.core.view, { role: spec.role, name: spec.scope ?? '' }),
  failures: (spec) => new Timeline().deploy([spec]).run(12, 'TASK_FAILED').events,
  update: (spec) =>
    new Timeline()
      .deploy([{ ...spec, env: { OLD: '1' }, rollout: undefined }])
      .run(4)
      .deploy([spec])
      .run(15).events,
  backup: (spec) => {
    const world = new ResidentSimulation();
    world.addAgent('a');
    world.ask({ type: 'apps', apps: [{ id: spec.id, spec: { ...spec, role: ROLE }, basedOn: null }], force: true });
    world.advance(10_000);
    for (const id of [...world.cluster.tasks.keys()]) world.cluster.update(id, 'TASK_RUNNING');
    world.advance(1_000);
    const { jobs, view } = world.core;
    return [...listBackupSubjects(view, jobs)].flatMap((subject) => planBackups(view, jobs, subject).specs);
  },
  load: (spec) => {
    const timeline = new Timeline().deploy([spec]).run(6 + STEADY_AFTER_SECS);
    const load = { cpus: 2, mem_mb: 0, instances: 2, steady_instances: 2, steady_cpus: 2, steady_requested_cpus: 2 };
    timeline.world.post({ kind: 'usage', usage: new Map([[spec.id, load]]) });
    return timeline.run(2).events;
  },
  'secret change': (spec) => {
    const timeline = new Timeline();
    timeline.world.secrets.set('s', 'old');
    // An update of a secret waits for the end of the stability period.
    timeline
      .deploy([spec])
      .run(4 + DEFAULT_STABILITY_PERIOD_MS / 1_000)
      .world.secrets.set('s', 'new');
    return timeline.run(4).events;
  },
  // A service port has no effect on the task. It is only assigned, and published for load balancers.
  'service ports': (spec) =>
    servicePortsOf(assignServicePorts(spec, undefined, new Set(), { next: () => 0 }) as AppSpec),
};
