// @duration 90s
import { isLong } from '../harness/long.js';
import { testPythonFrameworks } from './python-scenario.js';

testPythonFrameworks({ isSecured: false, isDisturbed: isLong });
