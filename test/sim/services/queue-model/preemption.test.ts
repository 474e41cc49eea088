/** Preemption beside the slots and estimates of other runs. Each scenario also checks the invariants of the model. */
import { expect, it } from 'vitest';
import { type Size, type Step, submit } from './scenario.js';
import { Session } from './session.js';

const VICTIM = { id: 'victim', priority: 10, seconds: 300, preemptible: true };

/** Returns the starts and preemptions of the named jobs, in order. */
async function play(agents: readonly Size[], steps: readonly Step[]): Promise<readonly string[]> {
  const session = new Session({ policy: { agents }, steps });
  await session.run();
  return session.history.flatMap((line) => / ([a-z]+ (starts|preempted))/.exec(line)?.[1] ?? []);
}

it.for([
  { name: 'does not preempt for a run that would delay', seconds: 200, next: ['first starts', 'victim preempted'] },
  { name: 'preempts for a run that ends before', seconds: 20, next: ['victim preempted', 'second starts'] },
])('$name a run ahead that has no claim', async ({ next, seconds }) => {
  const steps = [
    submit(0, { cpus: 2, seconds: 200 }),
    submit(1, { ...VICTIM, cpus: 4, gpus: 4 }),
    // Only the CPUs that are kept for GPUs block this run, so it claims nothing.
    submit(2, { id: 'first', priority: 90, cpus: 8 }),
    submit(3, { id: 'second', cpus: 8, gpus: 2, seconds }),
  ];
  expect((await play([{ cpus: 16, gpus: 4 }], steps)).slice(1, 3)).toEqual(next);
});

it.for([
  { name: 'fits in the freed resources', cpus: 4, winner: 'urgent starts' },
  { name: 'must wait for another task', cpus: 8, winner: 'claimant starts' },
])('uses a preemption at once if a run arrives ahead that $name', async ({ cpus, winner }) => {
  const steps = [
    submit(0, { cpus: 4, seconds: 100 }),
    submit(1, { ...VICTIM, cpus: 4, quirk: 'stubborn' }),
    submit(2, { id: 'claimant', cpus: 4, seconds: 200 }),
    submit(12, { id: 'urgent', priority: 90, cpus }),
  ];
  expect((await play([{ cpus: 8, gpus: 0 }], steps)).slice(1, 3)).toEqual(['victim preempted', winner]);
});

it('promises no start on resources that are held until a slow victim has terminated', async () => {
  const steps = [
    submit(0, { cpus: 8, rack: 1, seconds: 100 }),
    submit(1, { ...VICTIM, cpus: 4 }),
    submit(2, { ...VICTIM, id: 'slow', cpus: 4, quirk: 'stubborn' }),
    submit(3, { id: 'claimant', cpus: 8 }),
    // These runs never fit. Their steps make the model check the estimates between the ends of the two victims.
    ...[10, 18].map((at) => submit(at, { cpus: 100, priority: 1 })),
  ];
  const events = await play(Array(2).fill({ cpus: 8, gpus: 0 }), steps);
  expect(events.slice(2, 5)).toEqual(['victim preempted', 'slow preempted', 'claimant starts']);
});
