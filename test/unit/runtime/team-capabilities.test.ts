import { expect, test } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { linuxCapabilitiesIsolator } from '../../../src/runtime/isolators/linux/linux-capabilities.js';
import { ALL_CAPABILITIES, capabilityMaskFromNames } from '../../../src/wire/capability-sets.js';

test("--effective-capabilities narrows a team's bounding set, and grants it nothing", async () => {
  const isolator = linuxCapabilitiesIsolator({
    effectiveCapabilities: ['CHOWN', 'SYS_ADMIN'],
    ownCapabilities: ALL_CAPABILITIES,
  });
  const { privileges } = await isolator.prepare({ team: { name: 'shop', policy: {} } } as ContainerSpec);
  expect(privileges?.capabilities).toEqual({ bounding: capabilityMaskFromNames(['CHOWN']), effective: undefined });
});
