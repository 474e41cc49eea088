import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY, PYTHON_LOGIN, preparePython } from './python-library.js';

testGuide('frameworks/failover.md', { prepare: preparePython, setup: ONE_MACHINE + PYTHON_LIBRARY + PYTHON_LOGIN });
