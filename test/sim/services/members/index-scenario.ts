/** A simulated app with members, in a project or outside one. Every launch is checked against the indexes of live tasks. */
import { expect } from 'vitest';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { owning, project, VolumeScenario } from '../projects/volume-scenario.js';
import { residentSpec } from '../resident-simulation.js';

export const DB = '/shop/db';

const nameOf = (task: mesos.TaskInfo | undefined) =>
  task?.command?.environment?.variables?.find(({ name }) => name === 'NAME')?.value;

export function dbService(given: Partial<AppSpec> = {}) {
  const volumes = residentSpec(DB, {}, { volumes: { data: 10 } }).container?.volumes ?? [];
  const portMappings = [{ containerPort: 5432, hostPort: 0, servicePort: 0, protocol: 'tcp' }] as const;
  const members: Partial<AppSpec> = {
    container: { type: 'MESOS', volumes, portMappings },
    env: { NAME: 'db-{index}' },
    hasMembers: true,
    instances: 3,
    networks: [{ mode: 'container/bridge' }],
    portDefinitions: [],
  };
  return owning('db', { data: 10 }, { ...members, constraints: [['hostname', 'UNIQUE']], ...given });
}

export class IndexScenario extends VolumeScenario {
  /** Every task that was launched, by its id. */
  readonly launched = new Map<string, mesos.TaskInfo>();

  /** Has the agents a1 to a4, with the addresses 10.0.0.1 to 10.0.0.4. */
  constructor(given: Partial<AppSpec> = {}, isProject = true) {
    super();
    const { cluster } = this.world;
    const { onLaunched } = cluster;
    cluster.onLaunched = (tasks, executor) => {
      this.#recordLaunches(tasks);
      onLaunched?.(tasks, executor);
    };
    for (const number of [3, 4]) this.world.addAgent(`a${number}`);
    for (const number of [1, 2, 3, 4])
      this.world.tellOf(`a${number}`, { ip: `10.0.0.${number}`, features: { scopes: true } });
    const service = dbService(given);
    if (isProject) this.deploy(project([service]));
    else this.change(service.spec as AppSpec);
  }

  #recordLaunches(tasks: readonly mesos.TaskInfo[]): void {
    for (const task of tasks) {
      const name = nameOf(task) ?? '';
      if (/\d$/.test(name)) expect(Object.keys(this.members), 'an index has at most one task').not.toContain(name);
      this.launched.set(task.task_id.value, task);
    }
  }

  get view() {
    return this.world.core.view;
  }

  /** The agent, task id and volume of each task that has not exited, by its variable NAME. */
  get members() {
    const live = [...this.world.cluster.tasks.values()].filter(({ state }) => !isTerminal(state));
    return Object.fromEntries(
      live.map(({ agentId, id }) => {
        const task = this.launched.get(id);
        const volume = task?.resources?.find(({ disk }) => disk?.persistence)?.disk?.persistence?.id;
        return [nameOf(task) ?? id, { agentId, taskId: id, volume }];
      }),
    );
  }

  /** The volume of each member, by its name. */
  get data() {
    return Object.fromEntries(Object.entries(this.members).map(([name, { volume }]) => [name, volume]));
  }

  member(index: number) {
    const copy = this.view.reservationsOf(DB).find((one) => one.memberIndex === index && !one.isOutdated);
    return copy ?? expect.unreachable(`no volume has the index ${index}`);
  }

  /** Sends the change of the app without waiting for its result. */
  submit(given: Partial<AppSpec>) {
    const app = this.view.apps.get(DB);
    const spec = { ...app?.spec, ...given } as AppSpec;
    return this.ask({ type: 'apps', apps: [{ id: DB, spec, basedOn: app?.version ?? null }], force: true });
  }

  change(given: Partial<AppSpec>): void {
    expect(this.submit(given)).toMatchObject({ type: 'deployed' });
    this.world.run(30);
    this.rest();
  }

  takeOver(): void {
    this.world.restart();
    this.rest();
  }
}
