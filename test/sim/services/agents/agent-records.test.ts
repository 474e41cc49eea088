import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';
import { expect, it, onTestFinished } from 'vitest';
import { ServicesSimulation } from '../services-simulation.js';

it('stores all agents with one hidden class, which keeps scans of the agents fast', () => {
  setFlagsFromString('--allow-natives-syntax');
  onTestFinished(() => setFlagsFromString('--no-allow-natives-syntax'));
  const shareClass = runInThisContext('(a, b) => %HasFastProperties(a) && %HaveSameMap(a, b)');
  const world = new ServicesSimulation();
  const changed = Array.from({ length: 200 }, (_, i) => ({
    id: `a${i}`,
    host: 'h',
    isDraining: false,
    attributes: [],
  }));
  world.post({ kind: 'agents', changed, gone: [], isWhole: true });
  world.settle();
  const agents = [...world.core.view.agents.values()];
  expect(agents.filter((agent) => shareClass(agent, agents[0])).length).toBe(changed.length);
});
