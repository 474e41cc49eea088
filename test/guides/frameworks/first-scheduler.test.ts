import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY, preparePython } from './python-library.js';

testGuide('frameworks/first-scheduler.md', { prepare: preparePython, setup: ONE_MACHINE + PYTHON_LIBRARY });
