/**
 * File ownership in a master's work directory. A master often runs as a dedicated user while root administers it. Files
 * that root creates are therefore chowned to the directory's owner, and the master reports files that it cannot access.
 */
import { accessSync, constants, existsSync, lchownSync, statSync } from 'node:fs';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { readOrEmptySync } from '../../base/system/optional-files.js';
import { shellQuote } from '../../base/text/shell-word.js';
import { LOCK_FILES } from '../../raft/sqlite/lock-files.js';
import { findPasswdEntry } from '../../runtime/users/account-files.js';
import { hasKeys, keyFilePaths, securityDirectory } from '../auth/nodes/key-files.js';
import type { MasterConfig } from '../config/master-config.js';
import { defaultAuditLogPath } from '../http/audit/open-audit.js';
import { registryDirectory, registryFile } from './registry/registry-location.js';

const { R_OK, W_OK, X_OK } = constants;

/**
 * When running as root, chowns `paths` in order to the user and group of `workDir`, without following links. Returns
 * that user's name, or undefined if nothing was changed. Throws NOT_ALLOWED.
 */
export function chownToWorkDirOwner(workDir: string, paths: readonly string[]): string | undefined {
  const { gid, uid } = statSync(workDir);
  if (process.geteuid?.() !== 0 || uid === 0) return undefined;
  const owner = nameOf(uid);
  try {
    for (const path of paths) lchownSync(path, uid, gid);
  } catch (error) {
    throw new MesoError(
      'NOT_ALLOWED',
      `cannot change the owner of the new files in ${workDir} to user ${owner}: ${getErrorMessage(error)}`,
      { cause: error, suggestions: [`remove the new files, and run this command as user ${owner}`] },
    );
  }
  return owner;
}

/**
 * Throws NOT_ALLOWED if a required file belongs to another user and is inaccessible. Call it before reading anything:
 * keys in an unreadable directory would seem missing, and unreadable keys would seem corrupt.
 */
export function checkWorkDirAccess(config: Pick<MasterConfig, 'auditLog' | 'workDir'>): void {
  const ownUid = process.geteuid?.();
  if (ownUid === undefined) return;
  const { workDir } = config;
  for (const [path, access] of requiredAccess(config)) {
    const uid = ownerOfDenied(path, access);
    if (uid === undefined || uid === ownUid) continue;
    const [owner, user] = [nameOf(uid), nameOf(ownUid)];
    const fix = `chown -R ${shellQuote(user)} ${shellQuote(workDir)}`;
    throw new MesoError('NOT_ALLOWED', `${path} belongs to user ${owner}, but this master runs as ${user}`, {
      details: { file: path, owner, user },
      // Be careful with `chown -R`: a foreign directory could be shared, such as /var/lib.
      suggestions:
        path === workDir
          ? ['--work-dir DIR', `as root, if the directory holds nothing else: ${fix}`]
          : [`as root: ${fix}`],
    });
  }
}

/** Lists the required paths and access modes, directories first. Other files, such as backups, are ignored. */
function requiredAccess({
  auditLog,
  workDir,
}: Pick<MasterConfig, 'auditLog' | 'workDir'>): readonly [string, number][] {
  const [directory, file] = [registryDirectory(workDir), registryFile(workDir)];
  const written = [
    file,
    `${file}-wal`,
    `${file}-shm`,
    ...Object.values(LOCK_FILES).map((name) => `${directory}/${name}`),
  ];
  if (auditLog === undefined && hasKeys(workDir)) written.push(defaultAuditLogPath(workDir));
  return [
    [workDir, existsSync(directory) ? X_OK : W_OK | X_OK],
    [directory, R_OK | W_OK | X_OK],
    [securityDirectory(workDir), X_OK],
    ...written.map((path): [string, number] => [path, R_OK | W_OK]),
    ...keyFilePaths(workDir).map((path): [string, number] => [path, R_OK]),
  ];
}

/**
 * Returns the owner's uid if access is denied. Undefined if the path is accessible or missing; other errors surface
 * when it is opened.
 */
function ownerOfDenied(path: string, access: number): number | undefined {
  try {
    accessSync(path, access);
    return undefined;
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    return isDenied && existsSync(path) ? statSync(path).uid : undefined;
  }
}

/** Returns the user name for `uid`, or the uid as a string if /etc/passwd has no entry. `chown` accepts both. */
function nameOf(uid: number): string {
  return findPasswdEntry(readOrEmptySync('/etc/passwd'), String(uid))?.name ?? String(uid);
}
