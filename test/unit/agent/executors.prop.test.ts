import * as fc from 'fast-check';
import { test } from 'vitest';
import { BUILT_IN, DRIVER, ExecutorSimulation, REPLAYING_DRIVER } from './executor-simulation.js';

const EXECUTORS = ['e', BUILT_IN, 'f', DRIVER];
/** Actions that are possible even after the framework was removed. */
const ALWAYS = ['progress', 'progress', 'progress', 'progress', 'hang-up', 'end', 'unlink', 'join', 'wait', 'restart'];
const OF_FRAMEWORK = ['run', 'run', 'run', 'acknowledge', 'acknowledge', 'kill', 'preempt', 'shutdown', 'drain'];

const actionOf = (whats: readonly string[]) =>
  fc.record({
    what: fc.constantFrom(...whats),
    pick: fc.nat(15),
    ms: fc.constantFrom(0, 100, 1_999, 5_000, 61_000),
  });
const actions = fc.array(actionOf([...OF_FRAMEWORK, ...ALWAYS]), { minLength: 5, maxLength: 80 });
const numRuns = 300;

function perform(
  world: ExecutorSimulation,
  { ms, pick, what }: ReturnType<typeof actionOf> extends fc.Arbitrary<infer T> ? T : never,
  executors = EXECUTORS,
): void {
  const name = executors[pick % executors.length] ?? 'e';
  if (what === 'run') world.run(name, pick > 11 ? 3 : 1);
  else if (what === 'progress') world.progress(pick);
  else if (what === 'acknowledge') world.acknowledge();
  else if (what === 'kill') world.kill(pick);
  else if (what === 'preempt') world.kill(pick, ms);
  else if (what === 'shutdown') world.shutdown(name);
  else if (what === 'drain') world.drain(ms);
  else if (what === 'hang-up') world.breakConnection(pick);
  else if (what === 'end') world.end(pick);
  else if (what === 'unlink') world.unlink();
  else if (what === 'join') world.join(pick);
  else if (what === 'wait') world.wait(ms);
  else world.restart(pick);
}

// Each task has one terminal update, the master tracks no dead executor, and the checkpoint ends up empty.
test('every task terminates once and every executor exit reaches the master', async () => {
  await fc.assert(
    fc.property(actions, (all) => {
      const world = new ExecutorSimulation();
      for (const one of all) perform(world, one);
      world.settle();
      world.checkFinalState();
    }),
    { numRuns },
  );
});

test('a removed framework leaves no state behind under any sequence of events', async () => {
  await fc.assert(
    fc.property(actions, fc.array(actionOf(ALWAYS), { maxLength: 20 }), (before, after) => {
      const world = new ExecutorSimulation();
      for (const one of before) perform(world, one);
      world.removeFramework();
      for (const one of after) perform(world, one);
      world.settle();
      world.checkFinalState();
    }),
    { numRuns },
  );
});

// No task is sent twice or dropped after delivery, no update is duplicated or reordered, and no kill or acknowledgement
// is permanently lost.
test('rows 52 to 54: no message to or from a v0 driver is lost or duplicated across failures', async () => {
  const whats = ['run', 'run', 'kill', 'acknowledge', 'acknowledge', 'hang-up', 'hang-up', 'restart', 'wait', 'wait'];
  const action = actionOf([...whats, ...Array.from({ length: 8 }, () => 'progress')]);
  // Keep most executors alive: they survive restarts, and little time passes.
  const gentle = action.map((one) => ({ ...one, pick: one.pick % 8, ms: Math.min(one.ms, 800) }));
  await fc.assert(
    fc.property(fc.array(gentle, { minLength: 30, maxLength: 100 }), (all) => {
      const world = new ExecutorSimulation();
      for (const one of all) perform(world, one, [DRIVER, REPLAYING_DRIVER]);
      world.checkDrivers();
      world.settle();
      world.checkFinalState();
    }),
    { numRuns },
  );
});
