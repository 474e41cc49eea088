/**
 * Checks for free file descriptors before spawning a child process. Node reports descriptor exhaustion during a spawn
 * with an event that fires before a listener can be attached.
 */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/** Tries to open `count` descriptors at once. Returns the error, or undefined on success. */
export function checkFreeDescriptors(count: number): NodeJS.ErrnoException | undefined {
  const opened: number[] = [];
  try {
    while (opened.length < count) opened.push(openSync(devNull, 'r'));
    return undefined;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}
