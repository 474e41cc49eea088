/** Golden scripts for the decisions of the services core about apps with persistent volumes. */
import { describe } from 'vitest';
import { replayScripts } from '../replay.js';
import { VolumesScript } from './volumes-script.js';

describe('persistent volumes', () => {
  replayScripts(new URL('volumes/', import.meta.url), () => new VolumesScript());
});
