/**
 * Whether this process can still open files. Node tells of a child that got no descriptors by an event, before anybody can listen: whoever
 * starts one looks first.
 */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/** Why `count` more cannot be open at a time; undefined: they can. */
export function findDescriptorLack(count: number): NodeJS.ErrnoException | undefined {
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
