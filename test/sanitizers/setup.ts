/** Runs before each file of the sanitizers tier. Its hook is registered before the file's own, so it runs after them. */
import { afterAll } from 'vitest';
import { assertNoReports, install, mountFolder, replaceSupervisor } from './sanitized-supervisor.js';

mountFolder();
replaceSupervisor(await install());
afterAll(assertNoReports);
