/** What the services decide for apps with persistent volumes, as scripts that read like the rules. */
import { describe } from 'vitest';
import { replayScripts } from '../replay.js';
import { VolumesScript } from './volumes-script.js';

describe('persistent volumes', () => {
  replayScripts(new URL('volumes/', import.meta.url), () => new VolumesScript());
});
