import { projectRoot } from '../../harness/process.mjs';
import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY } from './python-library.js';

testGuide('frameworks/libraries.md', {
  setup: `${ONE_MACHINE}${PYTHON_LIBRARY}\n$ mkdir node_modules && ln -s ${projectRoot} node_modules/mesoctl`,
});
