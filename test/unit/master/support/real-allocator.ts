/** The allocator of a real master, for tests of what depends on its order or its roles. */
import type { Allocator, AllocatorOptions } from '../../../../src/offers/allocator/allocator.js';
import { createAllocator } from '../../../../src/offers/allocator/hierarchical-allocator.js';

export function realAllocator(options: Partial<AllocatorOptions> = {}): Allocator {
  return createAllocator({
    seed: 7,
    minAllocatable: [],
    roleSorter: 'drf',
    frameworkSorter: 'drf',
    excludedResourceNames: new Set(),
    filterGpuResources: true,
    ...options,
  });
}
