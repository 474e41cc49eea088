import { expect, it } from 'vitest';
import { Interpreter } from '../../golden/allocator/interpreter.js';

// No framework can use the GPU agent, so runs skip it until a revive clears its skip bits.
const CLUSTER = [
  'options sorter=random seed=1',
  'agent gpu cpus:1;mem:64;gpus:1',
  'agent plain cpus:1;mem:64',
  'framework f1 one',
  'framework f2 two',
];

function offersOf(betweenRuns: readonly string[]): readonly string[] {
  const interpreter = new Interpreter();
  for (const line of CLUSTER) interpreter.run(line);
  return Array.from({ length: 30 }, () => {
    for (const line of betweenRuns) interpreter.run(line);
    return interpreter.run('allocate times=1').join();
  });
}

it('random sorters make the same offers whether or not skip bits are cached', () => {
  const cached = offersOf([]);
  expect(new Set(cached).size).toBe(2);
  expect(offersOf(['revive f1'])).toEqual(cached);
});
