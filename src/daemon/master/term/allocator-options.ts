/** Derives allocator options from the master's flags. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { systemRandom } from '../../../base/system/random.js';
import type { AllocatorOptions } from '../../../offers/allocator/allocator.js';
import { Resources } from '../../../offers/resources/resources.js';
import type { MasterConfig } from '../../config/master-config.js';

/** Builds the allocator options. Throws BAD_INPUT if --min-allocatable-resources is invalid. */
export function readAllocatorOptions(config: MasterConfig): AllocatorOptions {
  const minAllocatable = config.minAllocatableResources
    .split('|')
    .filter((text) => text.trim() !== '')
    .map((text) => Resources.parse(text));
  const invalid = minAllocatable.find(isRejection);
  if (invalid !== undefined)
    throw new MesoError(
      'BAD_INPUT',
      `--min-allocatable-resources '${config.minAllocatableResources}': ${invalid.message}`,
    );
  return {
    seed: Math.floor(systemRandom.next() * 2 ** 32),
    minAllocatable: minAllocatable.filter((resources): resources is Resources => !isRejection(resources)),
    roleSorter: config.roleSorter,
    frameworkSorter: config.frameworkSorter,
    excludedResourceNames: new Set(config.fairSharingExcludedResourceNames),
    filterGpuResources: config.filterGpuResources,
    maxOfferFraction: config.maxOfferFraction,
    maxOffersPerFramework: config.maxOffersPerFramework,
    domain: config.domain,
  };
}
