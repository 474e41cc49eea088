/**
 * Golden scripts for the agent core's checkpointed reservations and volumes. See ../replay.ts and the commands in
 * script.ts.
 */
import { replayScripts } from '../replay.js';
import { Script } from './script.js';

replayScripts(new URL('./scripts/', import.meta.url), () => new Script());
