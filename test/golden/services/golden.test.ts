/** Golden scripts for the decisions of the services core. */
import { describe } from 'vitest';
import { replayScripts } from '../replay.js';
import { ServicesScript } from './script.js';

describe('services', () => {
  replayScripts(new URL('scripts/', import.meta.url), () => new ServicesScript());
});
