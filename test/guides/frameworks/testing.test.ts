import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY, preparePython } from './python-library.js';

testGuide('frameworks/testing.md', { prepare: preparePython, setup: PYTHON_LIBRARY });
