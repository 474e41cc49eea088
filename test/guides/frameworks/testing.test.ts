import { testGuide } from '../harness/guide.js';
import { PYTHON_LIBRARY } from './python-library.js';

testGuide('frameworks/testing.md', { setup: PYTHON_LIBRARY });
