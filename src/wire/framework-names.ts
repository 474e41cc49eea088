/** Names frameworks for people. The built-in scheduler subscribes under Marathon's name, which both may have at once. */
import { isBuiltInFrameworkId } from './app-reservations.js';

/** Returns a framework's name for use in a sentence. */
export function describeFrameworkName(id: string, name: string): string {
  return isBuiltInFrameworkId(id) ? 'the built-in scheduler' : name;
}

/** Returns a framework's name as one word. Commands accept `services` too, as the prefix of the scheduler's id. */
export function labelFramework(id: string, name: string): string {
  return isBuiltInFrameworkId(id) ? 'services' : name;
}
