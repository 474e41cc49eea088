/** Locates the supervisor in dist/supervisor/ARCH, whether running from src or dist. */
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { isSea } from 'node:sea';
import { fileURLToPath } from 'node:url';
import { MesoError } from '../base/error.js';

const ROOT = join(dirname(fileURLToPath(import.meta.url)), '../..');

/** Throws SUPERVISOR_MISSING when it is not there, or may not run. */
export function getSupervisorPath(): string {
  const path = join(ROOT, 'dist/supervisor', process.arch, 'mesoctl-supervisor');
  try {
    accessSync(path, constants.X_OK);
    return path;
  } catch (cause) {
    if (!existsSync(path))
      throw new MesoError('SUPERVISOR_MISSING', `there is no supervisor for ${process.arch}: ${path} is missing`, {
        suggestions: supervisorInstallHints(),
      });
    const remedy = isSea()
      ? 'set MESOCTL_PROGRAM_DIR to a directory where programs may run'
      : 'install mesoctl where programs may run';
    throw new MesoError('SUPERVISOR_MISSING', `${path} may not run: is its file system mounted noexec?`, {
      suggestions: [remedy],
      cause,
    });
  }
}

/** Suggests how to obtain the supervisor: compile it in a checkout, or reinstall a release. */
export function supervisorInstallHints(): readonly string[] {
  return existsSync(join(ROOT, 'src/runtime/supervisor/supervisor.c'))
    ? ['apt-get install gcc libc6-dev', 'npm run build']
    : ['install mesoctl again: releases run agents on x64 and arm64, a checkout on others'];
}
