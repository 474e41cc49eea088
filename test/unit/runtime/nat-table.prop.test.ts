import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { nftMapElementsForPort, type PublishedPort } from '../../../src/runtime/network/bridge/nat-rules.js';
import { NatTable } from '../../../src/runtime/network/bridge/nat-table.js';

const logger = { debug() {}, info() {}, warn() {}, error() {}, child: () => logger };

/** Simulates nft: each script is atomic, and deleting a missing element fails. */
class FakeKernel {
  #elements: ReadonlyMap<string, string> | undefined;
  failures = 0;

  get elements(): readonly string[] {
    return [...(this.#elements ?? [])].map(([key, value]) => `${key} : ${value}`).sort();
  }

  flush(): void {
    this.#elements = undefined;
  }

  async run(text: string): Promise<void> {
    await new Promise(setImmediate);
    if (this.failures > 0) {
      this.failures -= 1;
      throw new Error('no memory');
    }
    const isWhole = text.startsWith('add table');
    const next = new Map(isWhole ? [] : this.#elements);
    if (!isWhole && this.#elements === undefined) throw new Error('no such table');
    for (const [, verb, map, key, value] of text.matchAll(/^(add|delete) element ip \S+ (\S+) \{ (.+) : (.+) \}$/gm)) {
      const name = `${map} ${key}`;
      if (verb === 'delete' ? next.get(name) !== value : (next.get(name) ?? value) !== value) throw new Error(name);
      if (verb === 'delete') next.delete(name);
      else next.set(name, `${value}`);
    }
    const maps = isWhole ? [...text.matchAll(/map (\S+) \{[^}]*?elements = \{ (.*) \}/g)] : [];
    for (const [, map, elements = ''] of maps)
      for (const element of elements.split(', ')) {
        const [key, value = ''] = element.split(' : ');
        next.set(`${map} ${key}`, value);
      }
    this.#elements = next;
  }
}

const port: fc.Arbitrary<PublishedPort> = fc.record({
  hostPort: fc.integer({ min: 1, max: 4 }),
  containerPort: fc.constant(80),
  protocol: fc.constantFrom('tcp', 'udp'),
  address: fc.constantFrom('10.0.0.2', '10.0.0.3', '10.0.0.4'),
});
const step = fc.oneof(
  fc.record({ do: fc.constantFrom('publish' as const, 'withdraw' as const), port }),
  fc.record({ do: fc.constantFrom('flush' as const, 'fail' as const, 'wait' as const, 'rebuild' as const) }),
);

it('NatTable maps each port to its latest publisher despite external flushes and failures', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
      const kernel = new FakeKernel();
      const place = { name: 'mesoctl0', subnets: ['10.0.0.0/24'] };
      const table = new NatTable(logger, (text) => kernel.run(text));
      const expected = new Map<string, PublishedPort>();
      const works: Promise<void>[] = [];
      const begin = (work: Promise<void>) => works.push(work.catch(() => undefined));
      begin(table.rebuild(place));
      for (const one of steps) {
        if (one.do === 'flush') kernel.flush();
        else if (one.do === 'fail') kernel.failures += 1;
        else if (one.do === 'wait') await new Promise(setImmediate);
        else if (one.do === 'rebuild') begin(table.rebuild(place));
        else {
          const key = `${one.port.protocol} ${one.port.hostPort}`;
          if (one.do === 'publish') expected.set(key, one.port);
          else if (expected.get(key)?.address === one.port.address) expected.delete(key);
          begin(table[one.do]([one.port]));
        }
      }
      await Promise.all(works);
      kernel.failures = 0;
      // The next change repairs any earlier flush or failure.
      const last = { hostPort: 9, containerPort: 9, protocol: 'tcp', address: '10.0.0.9' } as const;
      await table.publish([last]);
      const elements = [...expected.values(), last]
        .flatMap(nftMapElementsForPort)
        .map(([map, element]) => `${map} ${element}`);
      expect(kernel.elements).toEqual(elements.sort());
    }),
  );
});
