/** Reads files and directories whose absence is not an error. */

import { readdirSync, readFileSync } from 'node:fs';
import { access, readdir, readFile } from 'node:fs/promises';

export async function canAccess(path: string, mode: number): Promise<boolean> {
  return access(path, mode).then(
    () => true,
    () => false,
  );
}

export async function readOrEmpty(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}

export async function entriesOf(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch(() => []);
}

export function tryReadSync(path: string, encoding: BufferEncoding = 'utf8'): string | undefined {
  try {
    return readFileSync(path, encoding);
  } catch {
    return undefined;
  }
}

export function readOrEmptySync(path: string): string {
  return tryReadSync(path) ?? '';
}

export function entriesOfSync(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}
