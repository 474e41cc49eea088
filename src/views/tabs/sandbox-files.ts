/** Lists and reads files in a task's sandbox through its agent, and locates them for downloads. */
import { MesoError } from '../../base/error.js';
import type { AgentClient } from '../../client/agent-client.js';
import type { AgentPlace } from '../../client/agent-place.js';
import { int64ToNumber } from '../../wire/int64.js';
import { findSandbox } from '../control/sandbox-place.js';
import type { FileEntry, FileText } from '../web/protocol.js';
import { modeText, textPart } from './file-text.js';
import type { TabWorld } from './live-part.js';
import { untilLoaded } from './task-parts.js';

export interface FileSubject {
  /** Row key of the task. */
  readonly task: string;
  /** Path relative to the sandbox. An empty string is the sandbox root. */
  readonly path: string;
}

const MOST_BYTES = 64 * 1024;

/** Resolves a file to its agent and path. Throws NOT_FOUND for an unknown task, BAD_INPUT if it escapes the sandbox. */
export async function placeOfFile(
  world: TabWorld,
  { task, path }: FileSubject,
  signal: AbortSignal,
): Promise<{ readonly agent: AgentPlace; readonly path: string }> {
  if (path.split('/').includes('..')) throw new MesoError('BAD_INPUT', 'the path leads out of the sandbox');
  await untilLoaded(world, task, signal);
  const row = world.model.tables.tasks.get(task);
  if (row === undefined) throw new MesoError('NOT_FOUND', 'the task is not known any more');
  const sandbox = findSandbox(world.model, row);
  return { agent: sandbox.agent, path: path === '' ? sandbox.path : `${sandbox.path}/${path}` };
}

export function listFiles(world: TabWorld, subject: FileSubject, signal: AbortSignal): Promise<readonly FileEntry[]> {
  const { path } = subject;
  return askAgent(world, subject, signal, async (client, place) => {
    const files = await client.listFiles(place, signal);
    return files.map(({ mode = 0, mtime, path: whole, size = 0, uid = '' }) => {
      const name = whole.slice(whole.lastIndexOf('/') + 1);
      return {
        name,
        path: path === '' ? name : `${path}/${name}`,
        isDirectory: (mode & 0o170000) === 0o040000,
        sizeBytes: int64ToNumber(size),
        modifiedAt: mtime === undefined ? null : int64ToNumber(mtime.nanoseconds) / 1e9,
        mode: modeText(mode),
        user: uid,
      };
    });
  });
}

/** Reads up to 64 KB of a sandbox file as text. An `offset` of -1 reads the end of the file. */
export function readText(
  world: TabWorld,
  subject: FileSubject & { readonly offset: number },
  signal: AbortSignal,
): Promise<FileText> {
  return askAgent(world, subject, signal, async (client, place) => {
    let { offset } = subject;
    if (offset < 0) offset = Math.max(0, (await client.readFile(place, 0, 0, signal)).sizeBytes - MOST_BYTES);
    const { data, sizeBytes } = await client.readFile(place, offset, MOST_BYTES, signal);
    return { offset, sizeBytes, ...textPart(data, offset) };
  });
}

async function askAgent<T>(
  world: TabWorld,
  subject: FileSubject,
  signal: AbortSignal,
  ask: (client: AgentClient, path: string) => Promise<T>,
): Promise<T> {
  const { agent, path } = await placeOfFile(world, subject, signal);
  const client = world.connect(agent);
  try {
    return await ask(client, path);
  } finally {
    client.close();
  }
}
