/** The keys of Marathon's apps, pods and groups, for docs/marathon-compatibility.md. */
import type { Section } from './rows.js';

export const sections: readonly Section[] = [];
