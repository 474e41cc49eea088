import { projectRoot } from '../../harness/process.mjs';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY, PYTHON_LOGIN, preparePython } from './python-library.js';

testGuide('frameworks/libraries.md', {
  prepare: preparePython,
  setup: `${ONE_MACHINE}${PYTHON_LIBRARY}${PYTHON_LOGIN}\n$ mkdir node_modules && ln -s ${projectRoot}/clients/typescript node_modules/mesoctl-client`,
});
