/** A role above its fair share, whose first run has waited for more than 10 minutes. */
import { expect, it } from 'vitest';
import { submit } from './scenario.js';
import { Session } from './session.js';

it.for([
  { name: 'starts a later run if only its own role uses', role: 'a', first: 'small' },
  { name: 'holds back a later run if another role uses', role: 'b', first: 'large' },
])('$name the agent that the first run needs', async ({ first, role }) => {
  const steps = [
    submit(0, { cpus: 15, seconds: 800 }),
    submit(1, { role, rack: 0, seconds: 700 }),
    // This run never fits, but it halves the fair share.
    submit(2, { role: 'b', cpus: 100 }),
    submit(5, { id: 'large', cpus: 16 }),
    submit(650, { id: 'small' }),
  ];
  const session = new Session({ policy: { agents: [16, 8].map((cpus) => ({ cpus, gpus: 0 })) }, steps });
  await session.run();
  expect(session.history.find((line) => /large|small/.test(line))).toContain(first);
});
