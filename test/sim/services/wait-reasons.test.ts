/** The reason that a waiting app reports while another role also gets offers. */
import { expect, it } from 'vitest';
import { describeOfferRejections } from '../../../src/services/api/messages/offer-rejections.js';
import { ROLE, resourcesOf } from './reserving-cluster.js';
import { ResidentSimulation } from './resident-simulation.js';
import { appSpec } from './specs.js';

it('does not let offers for other roles hide the reason for a wait', () => {
  const world = new ResidentSimulation({});
  const spec = appSpec('/big', { role: ROLE, cpus: 8 });
  world.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn: null }], force: true });
  world.advance(10_000);
  let serial = 0;
  const reasonAfterOffersFor = (...roles: string[]) => {
    const offers = roles.map((role) => {
      const [id, allocation_info] = [{ value: `o${++serial}` }, { role }];
      const resources = resourcesOf('cpus:1;mem:4096')
        .toWire()
        .map((resource) => ({ ...resource, allocation_info }));
      return { id, framework_id: id, agent_id: id, hostname: id.value, allocation_info, resources };
    });
    world.post({ kind: 'offers', offers });
    world.settle();
    return describeOfferRejections(world.core.view.waitOf(spec.id)?.offers.rejects ?? [], spec);
  };
  expect(reasonAfterOffersFor('other')).toBeUndefined();
  expect(reasonAfterOffersFor('other', 'other', ROLE)).toBe('1 of 3 offers had too few cpus');
  expect(reasonAfterOffersFor('other')).toBe('1 of 3 offers had too few cpus');
  expect(world.core.view.unusedOffersOf(spec.id).map(({ reason }) => reason)).toContain('InsufficientCpus');
});
