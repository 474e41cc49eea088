/** Golden scripts for the Marathon API: the exact status, headers and body of each route. */
import { describe } from 'vitest';
import { replayScripts } from '../replay.js';
import { MarathonScript } from './marathon-script.js';

describe("Marathon's API", () => {
  replayScripts(new URL('marathon/', import.meta.url), () => new MarathonScript());
});
