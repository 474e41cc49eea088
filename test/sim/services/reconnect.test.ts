import { describe, expect, it } from 'vitest';
import { ServicesSimulation } from './services-simulation.js';
import { appSpec } from './specs.js';

describe('a reconnection when a reconciliation retry is due', () => {
  it('triggers explicit and then implicit reconciliation', () => {
    const asked: string[] = [];
    const world = new ServicesSimulation({
      hasDigests: false,
      onEffect: (effect) => {
        if (effect.type === 'now' && effect.kind === 'reconcile') asked.push(String(effect.tasks.length));
      },
    });
    world.cluster.addAgent('a1', 10);
    world.ask({ type: 'apps', apps: [{ id: '/w', spec: appSpec('/w'), basedOn: null }], force: false });
    world.settle();
    for (const agent of world.cluster.agents.values()) agent.standing = 'silent';
    world.restart();
    world.settle();
    const dueMs = world.core.nextDeadlineMs() ?? 0;
    asked.length = 0;
    world.elapsedMs = dueMs;
    world.cluster.disconnect();
    world.post({ kind: 'disconnected' });
    world.connect();
    world.settle();
    expect(asked).toEqual(['1', '0']);
  });
});
