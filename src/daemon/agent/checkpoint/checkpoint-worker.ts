/**
 * The worker thread that owns the checkpoint file, so that fsync never blocks the main thread. It handles requests
 * sequentially and reserves disk space between them. A failure is fatal for the agent, except for a full disk: then
 * nothing is written and the request is retried.
 */

import { parentPort, workerData } from 'node:worker_threads';
import type { Database } from 'better-sqlite3';
import { assert, present } from '../../../base/assert.js';
import { flattenError } from '../../../base/plain-error.js';
import { isDiskFull } from '../../../base/system/disk-full.js';
import { checkpointError } from './checkpoint-error.js';
import { openCheckpointFile } from './checkpoint-file.js';
import { checkpointFile } from './location.js';
import { makeRoom, putJournalAside, rewindJournal } from './own-room.js';
import { CheckpointTables } from './tables.js';
import type { CheckpointReply, CheckpointRequest, CheckpointWorkerData } from './worker-messages.js';

const port = present(parentPort, 'runs as a worker thread only');
const { directory } = workerData as CheckpointWorkerData;
const file = checkpointFile(directory);
let database: Database | undefined;
let tables: CheckpointTables | undefined;

/** Reserved before the first commit, because the first task can fill the disk at once. It holds the exits of some hundred tasks. */
const INITIAL_ROOM_BYTES = 256 * 1024;
/** The full reserve follows after the agent's busy start, and is topped up as records grow. */
const FIRST_ROOM_MS = 1_000;
const ROOM_INTERVAL_MS = 60_000;
let roomTimer: NodeJS.Timeout | undefined;
let making: Generator<void, void> | undefined;

function answer(request: CheckpointRequest): CheckpointReply {
  switch (request.kind) {
    case 'load':
      assert(database === undefined, 'the checkpoint is opened once');
      database = openCheckpointFile(directory);
      tables = new CheckpointTables(database);
      seeToRoomAfter(FIRST_ROOM_MS);
      return { kind: 'loaded', records: tables.readAll() };
    case 'commit':
      commit(request);
      return { kind: 'committed' };
    case 'close':
      close();
      return { kind: 'closed' };
  }
}

function commit({ changes, durability }: Extract<CheckpointRequest, { readonly kind: 'commit' }>): void {
  const write = () => present(tables, 'the checkpoint is open').commit(changes, durability);
  try {
    write();
  } catch (error) {
    if (!isDiskFull(directory, error) || !rewindJournal(present(database, 'the checkpoint is open'))) throw error;
    write();
  }
}

function reserveInitialRoom(): void {
  try {
    Array.from(makeRoom(present(database, 'the checkpoint is open'), file, INITIAL_ROOM_BYTES));
  } catch {
    // It is tried again later. A broken disk fails the next request.
  }
}

function close(): void {
  clearTimeout(roomTimer);
  if (database === undefined) return;
  try {
    making?.return();
  } catch {
    // The next reservation cleans up the leftovers.
  }
  putJournalAside(database, file);
  database.close();
}

function seeToRoomAfter(waitMs: number): void {
  roomTimer = setTimeout(() => {
    making = makeRoom(present(database, 'the checkpoint is open'), file);
    continueRoom(making);
  }, waitMs);
}

/** Runs one reservation step, then yields to pending requests. */
function continueRoom(steps: Generator<void, void>): void {
  try {
    if (steps.next().done !== true) {
      roomTimer = setTimeout(() => continueRoom(steps));
      return;
    }
  } catch {
    // A failed reservation is not fatal. A broken disk fails the next request.
  }
  making = undefined;
  seeToRoomAfter(ROOM_INTERVAL_MS);
}

port.on('message', (request: CheckpointRequest) => {
  let reply: CheckpointReply;
  try {
    reply = answer(request);
  } catch (error) {
    const kind = request.kind === 'commit' && isDiskFull(directory, error) ? 'full' : 'failed';
    reply = { kind, error: flattenError(checkpointError(file, error)) };
  }
  port.postMessage(reply);
  if (reply.kind === 'loaded') reserveInitialRoom();
  if (request.kind === 'close') port.close();
});
