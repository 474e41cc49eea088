import { describe } from 'vitest';
import { isLong } from '../harness/long.js';
import { RELEASES } from '../upgrade/released.js';
import { testPythonFrameworks } from './python-scenario.js';
import { testUpgrade } from './upgrade-scenario.js';

describe('an open cluster', () => testPythonFrameworks({ isSecured: false, isDisturbed: isLong }));

// A file of their own would have no test in the short form, which vitest reports as a failure.
if (isLong) for (const release of RELEASES) describe(`an upgrade from ${release.commit}`, () => testUpgrade(release));
