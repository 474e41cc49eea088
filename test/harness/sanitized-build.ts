/** Compiles the supervisor's C code with AddressSanitizer and UndefinedBehaviorSanitizer. */
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { execa } from 'execa';
import { FLAGS } from '../../src/runtime/supervisor/compiler-flags.mjs';
import { applyChanges, type SourceChange } from './planted.js';
import { projectRoot } from './process.mjs';

export const SUPERVISOR_SOURCES = join(projectRoot, 'src/runtime/supervisor');

/** AddressSanitizer does not see the accesses of fortified functions. */
const SANITIZER_FLAGS = ['-fsanitize=address,undefined', '-fno-sanitize-recover=all', '-U_FORTIFY_SOURCE', '-O1', '-g'];

/** Runs Clang with the product's warnings, in a copy of the supervisor's folder to which `changes` are applied. */
export async function compileSanitized(args: readonly string[], changes: readonly SourceChange[] = []): Promise<void> {
  const copy = mkdtempSync(join(tmpdir(), 'mesoctl-c-'));
  try {
    cpSync(SUPERVISOR_SOURCES, copy, { recursive: true });
    for (const [file, text] of applyChanges(changes))
      writeFileSync(join(copy, relative('runtime/supervisor', file)), text);
    const paths = ['-iquote', '.', `-ffile-prefix-map=${copy}=${SUPERVISOR_SOURCES}`];
    await execa('clang-22', [...FLAGS, ...SANITIZER_FLAGS, ...paths, ...args], { cwd: copy });
  } finally {
    rmSync(copy, { recursive: true });
  }
}
