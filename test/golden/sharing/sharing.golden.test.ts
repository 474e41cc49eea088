/** Replays the special cases of claims, places and turns. interpreter.ts describes the language. */
import { describe } from 'vitest';
import { replayScripts } from '../replay.js';
import { SharingInterpreter } from './interpreter.js';

describe('golden scripts of sharing', () => {
  replayScripts(new URL('./', import.meta.url), () => new SharingInterpreter());
});
