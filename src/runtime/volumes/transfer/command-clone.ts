/** Builds a volume's clone from the files that its task's backup command writes. See DESIGN.md. */
import { constants, mkdir, open, readdir, readlink, stat, symlink } from 'node:fs/promises';
import { randomUuid } from '../../../base/system/random.js';
import { formatBytes } from '../../../base/text/format.js';
import { BACKUP_DIR_VARIABLE } from '../../../wire/backup-task.js';
import { procFdPath } from '../../sandbox/opened-node.js';
import { removeTree } from '../../sandbox/remove-tree.js';
import type { CloneOptions, CloneSize } from './clone-volume.js';
import { COMMAND_OUTPUT_PREFIX } from './pack-volume.js';
import { runClone } from './transfer-process.js';
import { importSpaceAt } from './volume-transfers.js';

export interface BackupCommand {
  /** Fills the directory `name` at the top of the volume. Resolves only if the command exits with status 0. */
  run(name: string, logsDir: string, signal: AbortSignal): Promise<void>;
  isTaskRunning(): boolean;
}

export async function cloneWithCommand(
  command: BackupCommand,
  part: CloneOptions & { readonly usedBytes: number },
  signal: AbortSignal,
): Promise<CloneSize> {
  const { cloneDir, directory, usedBytes } = part;
  // The clone's space was reserved on another disk if this is a MOUNT disk.
  if (usedBytes > (await importSpaceAt(directory)))
    throw new Error(`the backup command needs ${formatBytes(usedBytes)} in ${directory}: free disk space`);
  const name = `${COMMAND_OUTPUT_PREFIX}${randomUuid()}`;
  const output = `${directory}/${name}`;
  await symlink(output, `${cloneDir}.output`);
  await createLike(output, directory);
  await command.run(name, `${cloneDir}.logs`, signal);
  const [size] = await runClone([{ ...part, directory: output, movesFiles: true }], signal, (copy) => copy());
  // The volume is not locked. Only its task keeps an import or a deletion from removing a part of the output.
  if (!command.isTaskRunning()) throw new Error('the task stopped during its backup: try again');
  if (size === undefined || size.bytes === 0)
    throw new Error(`the backup command wrote no data: it must copy the volume's files to $${BACKUP_DIR_VARIABLE}`);
  return size;
}

/** Deletes what the command of a clone has left in the volume. Resolves to false if the clone had no command. */
export async function removeCommandOutput(cloneDir: string): Promise<boolean> {
  const output = await readlink(`${cloneDir}.output`).catch(() => undefined);
  if (output !== undefined) await removeTree(output);
  return output !== undefined;
}

/** Creates a directory with the owner and mode of `model`, in a parent that a task can modify. */
async function createLike(path: string, model: string): Promise<void> {
  const { gid, mode, uid } = await stat(model);
  await mkdir(path, 0o700);
  const created = await open(path, constants.O_DIRECTORY | constants.O_NOFOLLOW);
  try {
    if ((await readdir(procFdPath(created))).length > 0) throw new Error(`a task has replaced ${path}`);
    await created.chown(uid, gid);
    await created.chmod(mode & 0o7777);
  } finally {
    await created.close();
  }
}
