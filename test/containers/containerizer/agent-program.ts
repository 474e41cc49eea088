/** agent-process.ts, compiled. */
import { compileProgram } from '../../harness/compiled.js';

export const AGENT_PROGRAM = await compileProgram(import.meta.url, 'agent-process');
