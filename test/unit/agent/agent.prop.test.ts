import * as fc from 'fast-check';
import { test } from 'vitest';
import { AgentSimulation } from './agent-simulation.js';

const TASKS = ['t0', 't1', 't2', 't3'];
const WAIT_STATUSES = [0, 256, 9, 15];

/** One random action. `pick` selects its task or container. */
const action = fc.record({
  what: fc.constantFrom(
    'launch',
    'launch',
    'kill',
    'preempt',
    'resize',
    'resize',
    'resized',
    'lose-resize',
    'acknowledge',
    'acknowledge',
    'progress',
    'progress',
    'progress',
    'fail-launch',
    'check',
    'sicken',
    'run',
    'run',
    'connect',
    'disconnect',
    'crash',
    'stay-away',
    'crash-before-commit',
    'crash-after-commit',
    'start',
    'start',
  ),
  pick: fc.nat(15),
  twice: fc.boolean(),
  ms: fc.constantFrom(0, 1, 50, 2_000, 12_000, 80_000),
});

const FIRST = { pick: 0, twice: false, ms: 0 } as const;

type Action = typeof action extends fc.Arbitrary<infer T> ? T : never;

function perform(world: AgentSimulation, one: Action): void {
  const { ms, pick, twice, what } = one;
  const task = TASKS[pick % TASKS.length] ?? 't0';
  const containers = [...world.containers.values()];
  const container = containers[pick % Math.max(1, containers.length)];
  if (what === 'launch') world.launch(task, twice);
  else if (what === 'kill') world.kill(task);
  else if (what === 'preempt' && container !== undefined) world.preempt(container);
  else if (what === 'resize') world.resize(task, 1 + (ms % 3) + (twice ? 2 : 0));
  else if (what === 'resized') world.answerResize(twice);
  else if (what === 'lose-resize') loseResize(world, task, one);
  else if (what === 'acknowledge') world.acknowledge(task, twice);
  else if (what === 'progress' && container !== undefined) world.progress(container, WAIT_STATUSES[pick % 4] ?? 0);
  else if (what === 'fail-launch' && container !== undefined) world.failLaunch(container);
  else if (what === 'check' || what === 'sicken') {
    for (let i = what === 'check' ? 0 : -4; i <= 0; i++) {
      world.run(200);
      world.answerCheck(what === 'check' && pick % 3 === 0);
    }
  } else if (what === 'run') world.run(ms);
  else if (what === 'connect') world.connect();
  else if (what === 'disconnect') world.disconnect();
  else if (what === 'crash') world.crash();
  else if (what === 'stay-away') {
    // A crash right after a command has the most state to lose.
    world.kill(task);
    world.run(0);
    world.crash();
    world.run(ms);
    world.startAgent();
  } else if (what === 'crash-before-commit') world.crashInNextStep('before-commit');
  else if (what === 'crash-after-commit') world.crashInNextStep('after-commit');
  else if (what === 'start' && !world.isUp) world.startAgent();
}

/** Interrupts a resize with a crash or disconnection. Random actions alone rarely reach this state. */
function loseResize(world: AgentSimulation, task: string, { ms, twice }: Action): void {
  world.resize(task, ms === 50 ? 1 : 3);
  if (ms === 0) world.crashInNextStep(twice ? 'after-commit' : 'before-commit');
  world.run(0);
  if (ms === 1) world.crash();
  else world.disconnect();
  if (ms >= 2_000) {
    // The resize completes between a registration and its response.
    world.connect();
    world.run(0);
  }
  world.answerResize(twice);
  world.run(0);
  world.agreeOnSizes();
}

// For any order of master commands, host events and agent crashes: no update is lost or reordered, each task has
// exactly one correct terminal state, no task runs twice, and no container leaks.
test('an agent loses no update, reruns no task and leaks no container when it crashes at any point', async () => {
  await fc.assert(
    fc.property(fc.array(action, { minLength: 5, maxLength: 80 }), (actions) => {
      const world = new AgentSimulation();
      world.connect();
      world.run(0);
      world.run(0);
      // Half of the runs start with a running task, which random actions alone rarely produce.
      if (actions.length % 2 === 0)
        for (const what of ['launch', 'run', 'progress', 'run'] as const) perform(world, { what, ...FIRST });
      for (const one of actions) perform(world, one);
      world.settle();
      world.checkFinalState();
    }),
    { numRuns: 600 },
  );
});
