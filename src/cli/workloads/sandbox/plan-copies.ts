/**
 * Maps sandbox files to local paths. Everything stays below the user's destination: each sandbox name becomes one path
 * component, and no links are created. A link to a file is copied as a file. A link to a directory is skipped, because
 * it may form a cycle.
 */
import { join } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { listOrStat, readDirectory, type SandboxEntry, type SandboxLocation } from './sandbox-entry.js';

export interface PlannedFileCopy {
  /** Source path, relative to the sandbox. */
  readonly path: string;
  readonly target: string;
  /** The size at the time of listing. */
  readonly sizeBytes: number;
  readonly isExecutable: boolean;
  /** Whether the source is a symbolic link, whose target is unknown until it is read. */
  readonly isLink: boolean;
}

export interface CopyPlan {
  /** Directories to create, parents first. */
  readonly directories: readonly string[];
  readonly files: readonly PlannedFileCopy[];
  /** Skipped entries, each with the reason. */
  readonly skipped: readonly string[];
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what names must not hold
const HARMFUL = /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069/]/gu;
/**
 * On Windows, a backslash separates paths, a colon selects an alternate data stream, and trailing dots and spaces are
 * dropped.
 */
const HARMFUL_ON_WINDOWS = /[\\:*?"<>|]|[. ]$/g;
/** Windows device names, which are reserved in every directory and with any extension. */
const DEVICE_OF_WINDOWS = /^(?=(?:CON|CONIN\$|CONOUT\$|PRN|AUX|NUL|(?:COM|LPT)[\d¹²³]) *(?:\.|$))/i;

/** Converts a sandbox name into a safe local path component. Control and bidirectional characters become `_`. */
export function safeLocalName(name: string, platform = process.platform): string {
  const safe = name.replace(HARMFUL, '_');
  if (safe === '' || safe === '.' || safe === '..') return '_';
  return platform === 'win32' ? safe.replace(HARMFUL_ON_WINDOWS, '_').replace(DEVICE_OF_WINDOWS, '_') : safe;
}

/** Plans the download of the sandbox's `path` to `target`. Throws NOT_FOUND. */
export async function planCopies(
  location: SandboxLocation,
  path: string,
  target: string,
  signal: AbortSignal,
): Promise<CopyPlan> {
  const found = await listOrStat(location, path, signal);
  if ('kind' in found) {
    if (found.kind === 'other')
      throw new MesoError('REFUSED', `cannot download ${path}: it is a pipe, a socket or a device`);
    return { directories: [], files: [copyOf(found, target)], skipped: [] };
  }
  const walk = new Walk(location, signal);
  await walk.enter(found, target);
  return walk;
}

class Walk implements CopyPlan {
  readonly directories: string[] = [];
  readonly files: PlannedFileCopy[] = [];
  readonly skipped: string[] = [];
  readonly #taken = new Set<string>();

  constructor(
    private readonly location: SandboxLocation,
    private readonly signal: AbortSignal,
  ) {}

  async enter(entries: readonly SandboxEntry[], target: string): Promise<void> {
    this.directories.push(target);
    for (const entry of entries) {
      const local = join(target, safeLocalName(entry.path.slice(entry.path.lastIndexOf('/') + 1)));
      if (this.#taken.has(local)) this.skipped.push(`${entry.path}: its local name conflicts with another file`);
      else if (entry.kind === 'other') this.skipped.push(`${entry.path}: a pipe, a socket or a device`);
      else {
        this.#taken.add(local);
        if (entry.kind === 'directory') await this.#enterBelow(entry.path, local);
        else this.files.push(copyOf(entry, local));
      }
    }
  }

  async #enterBelow(path: string, target: string): Promise<void> {
    try {
      await this.enter((await readDirectory(this.location, path, this.signal)) ?? [], target);
    } catch (error) {
      // A running task may have deleted the directory.
      if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
      this.skipped.push(`${path}: no longer exists`);
    }
  }
}

function copyOf({ info, kind, path }: SandboxEntry, target: string): PlannedFileCopy {
  const isExecutable = kind === 'file' && ((info.mode ?? 0) & 0o111) !== 0;
  return { path, target, sizeBytes: Number(info.size ?? 0), isExecutable, isLink: kind === 'link' };
}
