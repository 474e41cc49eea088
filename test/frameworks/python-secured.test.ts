import { testPythonFrameworks } from './python-scenario.js';

testPythonFrameworks({ isSecured: true, isDisturbed: true });
