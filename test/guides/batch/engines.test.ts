import { join } from 'node:path';
import { expect } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';
import { PYTHON_VERSION } from '../../harness/python.js';
import { cluster } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { providePython } from '../install-python.js';

testGuide('batch/engines.md', {
  prepare: async (lab) => {
    await providePython(lab);
    lab.install(join(projectRoot, 'integrations/openmpi/gang_mpirun.py'), 'gang-mpirun');
  },
  setup: cluster({ agents: ['m1', 'm2'] }),
  verify: async (lab) =>
    expect(await lab.run('$ mesoctl job run --env PATH -- python3 --version')).toContain(`Python ${PYTHON_VERSION}.`),
});
