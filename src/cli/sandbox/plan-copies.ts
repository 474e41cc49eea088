/**
 * Which files of a sandbox go where on this machine. Everything lands below the one name that the user chose: names from the sandbox are single
 * parts of a path, and links are never made. A link to a file is copied as that file; one to a directory is left out, it may lead in a circle.
 */
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { lookAt, type Place, readDirectory, type SandboxEntry } from './sandbox-entry.js';

export interface Copy {
  /** Below the sandbox. */
  readonly path: string;
  readonly target: string;
  /** As it was when it was listed. */
  readonly sizeBytes: number;
  readonly isExecutable: boolean;
  /** Of a link nobody knows where it leads before it is read. */
  readonly isLink: boolean;
}

export interface CopyPlan {
  /** To be made, outer ones first. */
  readonly directories: readonly string[];
  readonly files: readonly Copy[];
  /** What is no file, and why. */
  readonly leftOut: readonly string[];
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what names must not hold
const HARMFUL = /[\u0000-\u001f\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069/]/gu;
/** There a backslash parts a path, a colon names a stream of another file, and dots and blanks at the end are dropped. */
const HARMFUL_ON_WINDOWS = /[\\:*?"<>|]|[. ]$/g;
/** In every directory, and whatever follows a dot. */
const DEVICE_OF_WINDOWS = /^(?=(?:CON|CONIN\$|CONOUT\$|PRN|AUX|NUL|(?:COM|LPT)[\d¹²³]) *(?:\.|$))/i;

/** As one part of a path of this machine: what would act on a terminal, or turn text round, becomes `_`. */
export function localName(name: string, platform = process.platform): string {
  const safe = name.replace(HARMFUL, '_');
  if (safe === '' || safe === '.' || safe === '..') return '_';
  return platform === 'win32' ? safe.replace(HARMFUL_ON_WINDOWS, '_').replace(DEVICE_OF_WINDOWS, '_') : safe;
}

/** `path` is copied to `target`. Throws NOT_FOUND. */
export async function planCopies(place: Place, path: string, target: string, signal: AbortSignal): Promise<CopyPlan> {
  const found = await lookAt(place, path, signal);
  if ('kind' in found) {
    if (found.kind === 'other')
      throw new MesoError('REFUSED', `${path} is a pipe, a socket or a device: it has no content`);
    return { directories: [], files: [copyOf(found, target)], leftOut: [] };
  }
  const walk = new Walk(place, signal);
  await walk.enter(found, target);
  return walk;
}

class Walk implements CopyPlan {
  readonly directories: string[] = [];
  readonly files: Copy[] = [];
  readonly leftOut: string[] = [];
  readonly #taken = new Set<string>();

  constructor(
    private readonly place: Place,
    private readonly signal: AbortSignal,
  ) {}

  async enter(entries: readonly SandboxEntry[], target: string): Promise<void> {
    this.directories.push(target);
    for (const entry of entries) {
      const local = join(target, localName(entry.path.slice(entry.path.lastIndexOf('/') + 1)));
      if (this.#taken.has(local)) this.leftOut.push(`${entry.path}: another file has its name here`);
      else if (entry.kind === 'other') this.leftOut.push(`${entry.path}: a pipe, a socket or a device`);
      else {
        this.#taken.add(local);
        if (entry.kind === 'directory') await this.#enterBelow(entry.path, local);
        else this.files.push(copyOf(entry, local));
      }
    }
  }

  async #enterBelow(path: string, target: string): Promise<void> {
    try {
      await this.enter((await readDirectory(this.place, path, this.signal)) ?? [], target);
    } catch (error) {
      // A task that runs deletes files.
      if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
      this.leftOut.push(`${path}: it is gone`);
    }
  }
}

function copyOf({ info, kind, path }: SandboxEntry, target: string): Copy {
  const isExecutable = kind === 'file' && ((info.mode ?? 0) & 0o111) !== 0;
  return { path, target, sizeBytes: Number(info.size ?? 0), isExecutable, isLink: kind === 'link' };
}
