/** Layers of an image for tests of containers that run in them. */
import { copyFileSync, mkdirSync, mkdtempSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ContainerRoot } from '../../../src/runtime/containerizer.js';

const PROGRAMS = [
  'sh',
  'ls',
  'cat',
  'id',
  'hostname',
  'stat',
  'readlink',
  'touch',
  'rm',
  'mkdir',
  'sleep',
  'tty',
  'stty',
  'ps',
  'grep',
  'mknod',
  'mount',
];

/** Busybox, and what a second layer has changed beside it. */
export function makeLayers(dir: string): readonly [base: string, top: string] {
  const base = join(dir, 'base');
  const top = join(dir, 'top');
  for (const name of ['base/bin', 'base/etc', 'base/tmp', 'base/old', 'top/etc', 'top/old'])
    mkdirSync(join(dir, name), { recursive: true });
  copyFileSync('/bin/busybox', join(base, 'bin/busybox'));
  for (const name of PROGRAMS) symlinkSync('busybox', join(base, 'bin', name));
  writeFileSync(join(base, 'etc/release'), 'one\n');
  writeFileSync(join(base, 'old/file'), '');
  writeFileSync(join(top, 'etc/release'), 'two\n');
  return [base, top];
}

/** With a place for changes that nobody had. */
export function rootOf(dir: string, layers: readonly string[]): ContainerRoot {
  return { layers, changesDir: mkdtempSync(join(dir, 'changes-')) };
}
