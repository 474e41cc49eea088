/** The counts that an app's index keeps give the same decisions as an exhaustive search over its instances. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { InstanceIndex } from '../../../../src/services/core/state/instance-index.js';
import { CountedConstraints } from '../../../../src/services/placement/counted-constraints.js';
import type { Instance } from '../../../../src/services/records/instances.js';
import type { Constraint } from '../../../../src/services/spec/common-spec.js';

const AGENTS = ['r1', 'r1', 'r2', 'r2', 'r3'].map((rack, i) => ({ hostname: `n${i}`, rack }));
const SPREAD: Constraint[] = [
  ['rack', 'GROUP_BY'],
  ['hostname', 'GROUP_BY'],
];
const LIMITS: Constraint[] = [
  ['hostname', 'UNIQUE'],
  ['rack', 'CLUSTER'],
  ['rack', 'GROUP_BY', '2'],
];
const change = fc.record({
  id: fc.nat(8).map(String),
  configId: fc.constantFrom('new', 'new', 'old'),
  phase: fc.constantFrom('waiting', 'placed', 'running', 'running', 'stopping', undefined),
  place: fc.record({ values: fc.constantFrom(...AGENTS) }),
});

it('keeps constraint counts equal to a recount', async () => {
  await fc.assert(
    fc.property(fc.array(change, { minLength: 30, maxLength: 60 }), (changes) => {
      const [index, instances] = [new InstanceIndex(), new Map<string, (typeof changes)[number] | undefined>()];
      for (const one of changes) {
        const after = one.phase && one;
        index.replace(instances.get(one.id) as Instance | undefined, after as Instance | undefined);
        instances.set(one.id, after);
        const placed = [...instances.values()].flatMap((it) =>
          it?.configId === 'new' && (it.phase === 'placed' || it.phase === 'running') ? it.place : [],
        );
        const acceptedBy = (constraints: Constraint[], given: object) => {
          const counted = new CountedConstraints(constraints, {
            placed: [],
            total: 5,
            candidates: () => AGENTS,
            ...given,
          });
          return AGENTS.map((agent) => counted.accept(agent));
        };
        const indexed = { countsOf: (field: string) => index.countsOf('new', field) };
        for (const limit of LIMITS) expect(acceptedBy([limit], indexed)).toEqual(acceptedBy([limit], { placed }));
        const loads = AGENTS.map((agent) =>
          placed.reduce(
            (sum, { values }) => sum + 100 * Number(values.rack === agent.rack) + Number(values === agent),
            0,
          ),
        );
        expect(acceptedBy(SPREAD, indexed)).toEqual(loads.map((load) => load === Math.min(...loads)));
      }
    }),
  );
});
