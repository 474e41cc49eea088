/** Metronome's keys and routes, for docs/marathon-compatibility.md. */
import type { Section } from './rows.js';

export const sections: readonly Section[] = [];
