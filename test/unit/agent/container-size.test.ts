/** Tests of the resources that a container is sized for. */
import { expect, test } from 'vitest';
import { containerSize } from '../../../src/daemon/agent/core/model/container-size.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';

test("a container's disk is the sum of executor and task disk, excluding persistent volumes", () => {
  const disk = (value: number, more: Partial<mesos.Resource> = {}): mesos.Resource => {
    return { name: 'disk', type: 'SCALAR', scalar: { value }, ...more };
  };
  const volume: mesos.Resource_DiskInfo = {
    persistence: { id: 'data' },
    volume: { container_path: 'data', mode: 'RW' },
  };
  const reservations = [{ type: 'STATIC' as const, role: 'web' }];
  const tasks = [{ resources: [disk(16), disk(1024, { disk: volume, reservations })] }, { resources: [disk(8.5)] }];
  expect(containerSize({ resources: [disk(32, { reservations })] }, tasks).requests.diskMb).toBe(56.5);
  expect(containerSize(undefined, [{ resources: [] }]).requests.diskMb).toBe(0);
});

test("a container's ports are the merged ranges of its executor and tasks", () => {
  const ports = (...range: (readonly [number, number])[]): mesos.Resource => {
    return { name: 'ports', type: 'RANGES', ranges: { range: range.map(([begin, end]) => ({ begin, end })) } };
  };
  const tasks = [{ resources: [ports([90, 90], [7, 8])] }, { resources: [] }, { resources: [ports([6, 6])] }];
  expect(containerSize({ resources: [ports([9, 9])] }, tasks).requests.ports).toEqual([6, 9, 90, 90]);
});
