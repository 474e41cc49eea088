/** Persistent volumes: a crash of the scheduler before each single effect, and bugs that the chaos test must find. */
import { describe, expect, it } from 'vitest';
import { isReservationRetained } from '../../../src/services/core/state/reservation-states.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { bug, plant } from './planted-bugs.js';
import { type Footprint, residentPodSpec, residentSpec } from './resident-simulation.js';
import { VolumeChaos } from './volume-chaos.js';
import { VolumeRules } from './volume-rules.js';

const DEADLINE_MS = 300_000;
const SEEDS = 150;
const DB = '/db';

/** Starts a simulation with two agents, whose scheduler crashes once, before effect number `crashAt`. */
function start(specOf: typeof residentSpec, crashAt: number) {
  let effects = 0;
  const rules = new VolumeRules({ splitsWrites: true, crashes: () => ++effects === crashAt });
  const { world } = rules;
  const rest = (): void => {
    for (let round = 0; round < 4; round++) {
      rules.startStagingTasks();
      world.advance(40_000);
    }
  };
  // Send each request twice, as a client does whose response was lost in the crash.
  const twice = (ask: () => void): void => {
    ask();
    world.settle();
    ask();
    rest();
    rules.checkConverged();
  };
  const submit = (given: Partial<AppSpec> | null, footprint?: Footprint): void => {
    const basedOn = world.core.view.apps.get(DB)?.version ?? null;
    rules.ask({ type: 'apps', apps: [{ id: DB, spec: given && specOf(DB, given, footprint), basedOn }], force: true });
    world.settle();
  };
  const want = (given: Partial<AppSpec> | null, footprint?: Footprint): void => twice(() => submit(given, footprint));
  const homes = () => world.core.view.reservationsOf(DB).filter(isReservationRetained);
  const ids = () => homes().map(({ instanceId }) => instanceId);

  for (const id of ['a1', 'a2']) world.addAgent(id);
  return { homes, ids, rest, rules, submit, twice, want, world, hasCrashed: () => effects >= crashAt };
}

type Scenario = ReturnType<typeof start>;

function runLifecycle({ homes, ids, rules, twice, want, world }: Scenario): void {
  world.cluster.broken.add('a1');
  want({ instances: 2 });
  const before = ids().sort();
  expect(homes().map(({ place }) => place.host)).toEqual(['a2', 'a2']);
  world.cluster.broken.clear();

  for (const id of [...world.cluster.tasks.keys()]) world.cluster.update(id, 'TASK_FAILED');
  want({ instances: 2, env: { VERSION: '2' } });
  want({ instances: 1, env: { VERSION: '2' } });
  want({ instances: 2, env: { VERSION: '2' } });
  expect([...world.core.view.instancesOf(DB).keys()].sort()).toEqual(before);

  twice(() => rules.ask({ type: 'kill', instances: before.slice(0, 1), scale: false, wipe: true, force: false }));
  expect(ids().filter((id) => before.includes(id))).toEqual(before.slice(1));

  want(null);
  expect(world.cluster.reserved().isEmpty).toBe(true);
}

function runResizes({ homes, ids, rules, submit, twice, want, world }: Scenario): void {
  const sizes = () =>
    Object.fromEntries(homes()[0]?.volumes?.map(({ containerPath, size }) => [containerPath, size]) ?? []);
  want({});
  const before = ids();

  // The second change replaces one that no agent can hold. It grows a volume and releases memory.
  submit({}, { mem: 9000, volumes: { data: 5000 } });
  want({}, { mem: 32, ports: [0, 31_050], volumes: { data: 200 } });
  expect(sizes()).toEqual({ data: 200 });

  // The new task never becomes ready, and the update is aborted.
  for (let attempt = 0; attempt < 2; attempt++) submit({}, { mem: 512, volumes: { data: 300, log: 50 } });
  world.advance(40_000);
  twice(() => rules.ask({ type: 'rollout', appId: DB, action: 'abort' }));
  expect(sizes()).toEqual({ data: 300, log: 50 });

  twice(() => rules.deleteOrphans());
  expect([ids(), sizes()]).toEqual([before, { data: 300 }]);
  want(null);
  expect(world.cluster.reserved().isEmpty).toBe(true);
}

function runImport({ homes, ids, rest, rules, twice, want, world }: Scenario): void {
  want({});
  const [old = ''] = ids();
  want({ instances: 0 });
  for (let attempt = 0; attempt < 2 && homes().length === 1; attempt++) {
    rules.ask({ type: 'create-reservation', appId: DB, agentId: 'a2' });
    rest();
  }
  twice(() => rules.finishImports(old));
  want({});
  expect([...world.core.view.instancesOf(DB).keys()]).toEqual(ids().filter((id) => id !== old));

  rules.forget(old);
  world.advance(3_600_000);
  expect(world.core.view.orphans()).toMatchObject([{ instanceId: old }]);
  twice(() => rules.deleteOrphans());
  expect(world.core.view.orphans()).toEqual([]);
}

/** Random seeds rarely reach this bug, so it has a scenario of its own. */
const UNAWAITED_TASK = bug(
  'a terminating task is not awaited',
  'volumes/residents.ts',
  'homes.length + Math.max(0, missing - spares.length)',
  '9',
);

const BUGS = [
  bug(
    'scaling down deletes data',
    'reservations/transitions.ts',
    '{ ...reservation, isSpare: true, usedUntil: context.now.unixMs }',
    "{ ...reservation, state: 'released' }",
  ),
  bug(
    'volumes are created before they are stored',
    'reservations/transitions.ts',
    "  outbox.put({ kind: 'reservation', reservation });\n",
    "  if (reservation.state !== 'creating') outbox.put({ kind: 'reservation', reservation });\n",
  ),
  bug(
    'a pod instance is removed before its executor has exited',
    'volumes/reservation-reconciler.ts',
    ' || isPartlyOffered(reservation, resources)',
    '',
  ),
  bug(
    'the old task stops before the agent confirms the resize',
    'volumes/resize-rollout.ts',
    'volumes.resizer.isSettled(context, reservation) && ',
    '',
  ),
  bug(
    'surplus is released while a rollback needs it',
    'state/resize-plan.ts',
    '?.configId, from, healthy]',
    '?.configId]',
  ),
  bug('surplus is never released', 'state/resize-plan.ts', 'surplusOf(sizing)', 'undefined'),
  bug(
    'orphans are destroyed',
    'volumes/reservation-reconciler.ts',
    'if (reservation === undefined) return [];',
    'if (reservation === undefined) return buildUnreserveOperations(resources);',
  ),
  {
    name: 'a task starts during an import',
    changes: [
      { file: 'state/services-state.ts', from: ' && dataHoldOf(this.#statusOf(reservation)) === undefined', to: '' },
      // The transition's assertion would stop the launch before the simulation sees it.
      { file: 'reservations/transitions.ts', from: 'if (known !== undefined)\n', to: 'if (false)\n' },
    ],
  },
  bug(
    'a lost operation is never repeated',
    'volumes/reservation-resizer.ts',
    ' && now.monotonicMs < attempt.untilMs',
    '',
  ),
];

describe('persistent volumes', () => {
  it.each([
    ['the lifecycle of an app', residentSpec, runLifecycle],
    ['the lifecycle of a pod', residentPodSpec, runLifecycle],
    ['resizes of an app', residentSpec, runResizes],
    ['resizes of a pod', residentPodSpec, runResizes],
    ['an import and the deletion of an orphan', residentSpec, runImport],
  ])(
    'survive a scheduler crash before any single effect of %s',
    (_name, specOf, run) => {
      let crashAt = 0;
      let scenario: Scenario;
      do {
        scenario = start(specOf, ++crashAt);
        expect(() => run(scenario), `crash before effect ${crashAt}`).not.toThrow();
      } while (scenario.hasCrashed());
      expect(crashAt).toBeGreaterThan(100);
    },
    DEADLINE_MS,
  );

  it(
    'are not created for the replacement of a terminating task, unless that bug is planted',
    async () => {
      const countVolumes = (options: ConstructorParameters<typeof VolumeRules>[0]) => {
        const rules = new VolumeRules(options);
        const { world } = rules;
        for (const id of ['a1', 'a2']) world.addAgent(id);
        world.cluster.kill = () => {};
        for (const instances of [2, 1, 2]) {
          const basedOn = world.core.view.apps.get(DB)?.version ?? null;
          rules.ask({ type: 'apps', apps: [{ id: DB, spec: residentSpec(DB, { instances }), basedOn }], force: true });
          world.advance(2_000);
          for (const { id, state } of [...world.cluster.tasks.values()])
            if (state === 'TASK_STAGING') world.cluster.update(id, 'TASK_RUNNING');
          world.advance(2_000);
        }
        return world.core.view.reservationsOf(DB).length;
      };
      const { Core, remove } = await plant(UNAWAITED_TASK);
      try {
        expect(countVolumes({})).toBe(2);
        expect(() => countVolumes({ Core })).toThrow(expect.objectContaining({ name: 'Violation' }));
      } finally {
        remove();
      }
    },
    DEADLINE_MS,
  );

  it.each(BUGS.map((one) => [one.name, one] as const))(
    'have a chaos simulation that detects: %s',
    async (_name, one) => {
      const { Core, remove } = await plant(one);
      try {
        expect(() => {
          for (let seed = 1; seed <= SEEDS; seed++) new VolumeChaos(seed, { Core }).run();
        }).toThrow(expect.objectContaining({ name: 'Violation' }));
      } finally {
        remove();
      }
    },
    DEADLINE_MS,
  );
});
