/**
 * Earlier releases and half-stored steps leave unusual combinations of a reservation's flags. The scheduler must load
 * each of them, and no later event may fail the assertion of a transition.
 */
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { ServicesChange } from '../../../../src/services/core/protocol/protocol.js';
import type { Reservation, ReservationState } from '../../../../src/services/records/reservations.js';
import { app, ProjectSimulation } from './project-simulation.js';
import { owning, project, sharing } from './volume-scenario.js';

const STATES: readonly ReservationState[] = ['creating', 'created', 'failed', 'lost', 'released'];
/** `isBlank` is left out, because no transition tests it. */
const FLAGS: readonly Partial<Reservation>[] = [
  { isAwaited: true },
  { isSpare: true },
  { isKept: true },
  { isImporting: true },
  { isOutdated: true },
  { unrestoredVolumes: ['data'] },
];
const COMBINATIONS: Partial<Reservation>[] = STATES.map((state) => ({ state }));
for (const flag of FLAGS) COMBINATIONS.push(...COMBINATIONS.map((one) => ({ ...one, ...flag })));

const KINDS = {
  own: { appId: '/shop/db', projectOf: (instances: number) => project([owning('db', { data: 10 }, { instances })]) },
  shared: {
    appId: '/shop:data',
    projectOf: (instances: number) => project([sharing('db', ['data'], { instances })], { data: 10 }),
  },
};

/** A project with one running service, whose scheduler can be restarted on a changed record of its reservation. */
class Lab {
  readonly world = new ProjectSimulation();
  readonly ids: { readonly appId: string; readonly instanceId: string };
  readonly #original: Reservation;

  constructor(readonly kind: (typeof KINDS)[keyof typeof KINDS]) {
    const { world } = this;
    world.restart();
    expect(world.release(kind.projectOf(1))).toBe('succeeded');
    world.addAgent('a2');
    const [{ appId, instanceId } = expect.unreachable()] = world.core.view.reservationsOf(kind.appId);
    const record = world.stored.get(`reservation ${instanceId}`);
    this.ids = { appId, instanceId };
    this.#original = record?.kind === 'reservation' ? record.reservation : expect.unreachable();
  }

  load(combination: Partial<Reservation>): void {
    const reservation = { ...this.#original, ...combination };
    this.world.stored.set(`reservation ${reservation.instanceId}`, { kind: 'reservation', reservation });
    this.world.restart();
  }

  rest(): void {
    this.world.run(1);
    this.world.advance(6_000);
  }

  ask(change: ServicesChange): void {
    this.world.ask(change);
    this.rest();
  }

  deploy(spec: ReturnType<typeof project>): void {
    this.world.deploy(spec, { force: true });
    this.rest();
  }
}

const EVENTS: Readonly<Record<string, (lab: Lab) => void>> = {
  'a scale-down and a scale-up': (lab) => {
    for (const instances of [0, 2, 1]) lab.deploy(lab.kind.projectOf(instances));
  },
  'a kill with scaling': (lab) =>
    lab.ask({ type: 'kill', instances: [lab.ids.instanceId], scale: true, wipe: false, force: true }),
  'the loss and the return of its disk': (lab) => {
    lab.world.markGone('a1');
    lab.rest();
    lab.world.moveDisk('a1', 'a3');
    lab.rest();
  },
  'the removal and the return of its volume': (lab) => {
    lab.deploy(project([app('db', 'serve db', {}, { role: lab.kind.projectOf(1).services.db?.spec.role })]));
    lab.deploy(lab.kind.projectOf(1));
  },
  'a restore into it': (lab) => {
    lab.deploy(lab.kind.projectOf(0));
    for (const isUnrestored of [true, false])
      lab.ask({ type: 'mark-restore', volumes: [{ ...lab.ids, name: 'data' }], isUnrestored });
    lab.ask({ type: 'finish-import', ...lab.ids });
    lab.deploy(lab.kind.projectOf(1));
  },
  'an import that replaces it': (lab) => {
    const { appId, instanceId: insteadOf } = lab.ids;
    lab.deploy(lab.kind.projectOf(0));
    lab.ask({ type: 'create-reservation', appId, agentId: 'a2', insteadOf });
    const instanceId = lab.world.core.view.reservationsOf(appId).at(-1)?.instanceId ?? '';
    lab.ask({ type: 'finish-import', appId, instanceId, insteadOf });
    lab.deploy(lab.kind.projectOf(2));
  },
  'a snapshot restore': (lab) => {
    lab.world.restoreCount++;
    lab.world.restart();
    lab.world.advance(61_000);
  },
};

const CASES = Object.entries(KINDS).flatMap(([name, kind]) =>
  Object.entries(EVENTS).map(([event, play]) => ({ event, kind, name, play })),
);

it.for(CASES)(
  'handles $event for every stored combination ($name volume)',
  { timeout: 600_000 },
  async ({ kind, play }) => {
    const failures: string[] = [];
    for (const combination of COMBINATIONS) {
      const lab = new Lab(kind);
      try {
        lab.load(combination);
        play(lab);
      } catch (error) {
        failures.push(`${JSON.stringify(combination)}: ${error}`);
      }
      // Yield, because a simulation does no I/O and the test worker has to respond to its runner.
      await setImmediate();
    }
    expect(failures).toEqual([]);
  },
);
