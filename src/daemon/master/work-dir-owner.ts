/**
 * Whose the files of a master are. A master often runs as a user of its own, and root looks after it: what root makes in the work directory is
 * given to the owner of that, and a master that meets files of somebody else says so.
 */
import { accessSync, constants, existsSync, lchownSync, readFileSync, statSync } from 'node:fs';
import { MesoError, messageOf } from '../../base/error.js';
import { shellWord } from '../../base/text/shell-word.js';
import { LOCK_FILES } from '../../raft/sqlite/lock-files.js';
import { findPasswdEntry } from '../../runtime/account-files.js';
import type { MasterConfig } from '../config/master-config.js';
import { usualAuditLog } from '../http/audit/open-audit.js';
import { hasKeys, keyFiles, securityDirectory } from '../security/key-files.js';
import { registryDirectory, registryFile } from './registry/registry-location.js';

const { R_OK, W_OK, X_OK } = constants;

/**
 * As root, gives `paths` to the user and group of `workDir`, in their order; links are not followed. Returns the name of that user; undefined:
 * the files stay ours. Throws NOT_ALLOWED.
 */
export function giveToOwner(workDir: string, paths: readonly string[]): string | undefined {
  const { gid, uid } = statSync(workDir);
  if (process.geteuid?.() !== 0 || uid === 0) return undefined;
  const owner = nameOf(uid);
  try {
    for (const path of paths) lchownSync(path, uid, gid);
  } catch (error) {
    throw new MesoError(
      'NOT_ALLOWED',
      `what was written to ${workDir} cannot be given to its owner, user ${owner}: ${messageOf(error)}`,
      { cause: error, suggestions: [`remove it, and run this command as user ${owner}`] },
    );
  }
  return owner;
}

/**
 * Throws NOT_ALLOWED where the master needs what belongs to somebody else, and may not use it. Before anything is read: keys in a closed
 * directory look as if there were none, and closed keys as if they were damaged.
 */
export function checkOwnFiles(config: Pick<MasterConfig, 'auditLog' | 'workDir'>): void {
  const ownUid = process.geteuid?.();
  if (ownUid === undefined) return;
  const { workDir } = config;
  for (const [path, access] of needsOf(config)) {
    const uid = ownerOfDenied(path, access);
    if (uid === undefined || uid === ownUid) continue;
    const [owner, user] = [nameOf(uid), nameOf(ownUid)];
    const mend = `chown -R ${shellWord(user)} ${shellWord(workDir)}`;
    throw new MesoError('NOT_ALLOWED', `${path} belongs to user ${owner}, and this master runs as ${user}`, {
      details: { file: path, owner, user },
      // A directory that is not ours may be anything, as /var/lib.
      suggestions:
        path === workDir ? ['--work-dir DIR', `as root, if nothing else is kept there: ${mend}`] : [`as root: ${mend}`],
    });
  }
}

/** Directories before what is in them. Others may leave more there, such as copies. */
function needsOf({ auditLog, workDir }: Pick<MasterConfig, 'auditLog' | 'workDir'>): readonly [string, number][] {
  const [directory, file] = [registryDirectory(workDir), registryFile(workDir)];
  const written = [
    file,
    `${file}-wal`,
    `${file}-shm`,
    ...Object.values(LOCK_FILES).map((name) => `${directory}/${name}`),
  ];
  if (auditLog === undefined && hasKeys(workDir)) written.push(usualAuditLog(workDir));
  return [
    [workDir, existsSync(directory) ? X_OK : W_OK | X_OK],
    [directory, R_OK | W_OK | X_OK],
    [securityDirectory(workDir), X_OK],
    ...written.map((path): [string, number] => [path, R_OK | W_OK]),
    ...keyFiles(workDir).map((path): [string, number] => [path, R_OK]),
  ];
}

/** undefined: it may be used, is not there, or fails for a reason that whoever opens it will tell. */
function ownerOfDenied(path: string, access: number): number | undefined {
  try {
    accessSync(path, access);
    return undefined;
  } catch (error) {
    const isDenied = (error as NodeJS.ErrnoException).code === 'EACCES';
    return isDenied && existsSync(path) ? statSync(path).uid : undefined;
  }
}

/** Else the number, which chown takes as well. */
function nameOf(uid: number): string {
  try {
    return findPasswdEntry(readFileSync('/etc/passwd', 'utf8'), String(uid))?.name ?? String(uid);
  } catch {
    return String(uid);
  }
}
