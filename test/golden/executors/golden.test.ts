/**
 * Golden scripts for the messages that an agent sends to executors and their schedulers. The commands are in script.ts.
 */
import { replayScripts } from '../replay.js';
import { Script } from './script.js';

replayScripts(new URL('./scripts/', import.meta.url), () => new Script());
