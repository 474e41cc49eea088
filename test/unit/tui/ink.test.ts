/** Tests the integration of Ink and its patches (tools/ink), as they are bundled for a release. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import CellOutput from '../../../node_modules/ink/build/output.js';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import { diffFrame } from '../../../src/views/tui/diff-frame.js';
import { createRowOutput } from '../../../tools/ink/row-output.mjs';
import { Emulator } from '../../harness/emulator.js';
import { liveHeapBytes } from '../../harness/heap.js';
import { Driver } from './driver.js';
import { mockupModel } from './mockup-cluster.js';

const LINE_LENGTH = 1_000;

it('does not retain texts that were measured and wrapped for earlier frames', { timeout: 600_000 }, () => {
  const driver = new Driver(mockupModel(), { columns: LINE_LENGTH, rows: 55 }).press('6 w');
  let count = 0;
  const heapAfter = (frames: number) => {
    for (let frame = 0; frame < frames; frame++) {
      const lines = Array.from({ length: 50 }, () => `text-${count++} ${'x'.repeat(LINE_LENGTH - 5)}`);
      driver.ui.onWhy('roles', 'web', lines);
      expect(driver.text()).toContain(`text-${count - 50}`);
    }
    return liveHeapBytes();
  };
  const before = heapAfter(20);
  const growth = heapAfter(40) - before;
  // Each unbounded cache would keep the 2,000 texts twice, before and after wrapping.
  expect(growth).toBeLessThan(2_000 * LINE_LENGTH);
});

it('shows a panel that was opened while the terminal was too small', () => {
  const driver = new Driver(createClusterModel(), { columns: 20, rows: 5 }).press('?');
  driver.ui.resize(80, 24);
  expect(driver.text()).toBe(new Driver(driver.model).press('?').text());
});

it('reports a rendering error to the caller instead of drawing it', () => {
  const driver = new Driver(createClusterModel());
  driver.model.problems = () => {
    throw new Error('broken model');
  };
  expect(() => driver.wait(1000)).toThrow('broken model');
});

it("joins texts into the same cells as Ink's own output", async () => {
  const size = { width: 30, height: 4 };
  const text = fc.constantFrom(
    'plain',
    'two\nlines',
    '\u001b[1m\u001b[31mbad\u001b[39m\u001b[22m',
    '█▒·…─',
    '\u001b[7m  \u001b[27m',
    '日本',
  );
  const writes = fc.array(fc.record({ x: fc.nat(20), y: fc.nat(4), text }), { maxLength: 6 });
  const emulator = new Emulator(size.width, size.height);
  await fc.assert(
    fc.property(writes, async (all) => {
      const draw = async (output: Pick<CellOutput, 'write' | 'get'>) => {
        for (const write of all) output.write(write.x, write.y, write.text, { transformers: [] });
        await emulator.write(diffFrame(undefined, output.get().output.split('\n')));
        return emulator.cells();
      };
      expect(await draw(new (createRowOutput(CellOutput))(size))).toEqual(await draw(new CellOutput(size)));
    }),
    { numRuns: 50 },
  );
});
