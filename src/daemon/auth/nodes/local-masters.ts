/**
 * Finds the work directories of secured masters on this machine, so that an agent can hide them from tasks. A master that root starts registers its
 * directory with a symbolic link below /run, which only root can write. Other masters are found in the default directory or next to the agent's.
 */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { readdir, realpath } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { defaultWorkDir } from '../../../base/system/work-dir.js';
import { securityDirectory } from './key-files.js';

const LINKS_DIR = '/run/mesoctl-masters';
const DEFAULT_MASTER_DIR = defaultWorkDir('master', { isRoot: true, env: {} });

/**
 * Registers a master's work directory with a symbolic link. Like the keys, the link outlives the master; it is removed
 * once the directory is gone. Does nothing unless run as root. Propagates `fs` errors.
 */
export function registerLocalMaster(workDir: string): void {
  if (process.geteuid?.() !== 0) return;
  const target = realpathSync(workDir);
  if (target === DEFAULT_MASTER_DIR) return;
  mkdirSync(LINKS_DIR, { recursive: true, mode: 0o755 });
  for (const link of readdirSync(LINKS_DIR).map((name) => join(LINKS_DIR, name)))
    if (!existsSync(link)) rmSync(link, { force: true });
  const link = join(LINKS_DIR, createHash('sha256').update(target).digest('hex').slice(0, 16));
  if (!existsSync(link)) symlinkSync(target, link);
}

/** Returns the real paths of local master directories that contain keys. Never rejects. */
export async function findLocalMasterDirs(agentWorkDir: string): Promise<readonly string[]> {
  // This runs for every batch of launches, and a failed `readdir` costs more than all the rest.
  const links = existsSync(LINKS_DIR) ? await readdir(LINKS_DIR).catch(() => []) : [];
  const candidates = [
    DEFAULT_MASTER_DIR,
    join(dirname(agentWorkDir), 'master'),
    ...links.map((name) => join(LINKS_DIR, name)),
  ];
  const found = await Promise.all(
    candidates.map(async (path) => (existsSync(securityDirectory(path)) ? realpath(path).catch(() => []) : [])),
  );
  return [...new Set(found.flat())];
}
