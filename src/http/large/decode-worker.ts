/** Worker thread that decodes large bodies and returns each message in chunks, one per request. */

import { parentPort } from 'node:worker_threads';
import { assertPresent } from '../../base/assert.js';
import { isRejection } from '../../base/rejection.js';
import { ExtendedCall } from '../../wire/call-batches.js';
import * as agent from '../../wire/gen/agent.js';
import * as executor from '../../wire/gen/executor.js';
import * as internal from '../../wire/gen/internal.js';
import * as master from '../../wire/gen/master.js';
import * as ofAgent from '../../wire/gen/mesoctl-agent.js';
import * as api from '../../wire/gen/mesoctl-api.js';
import { decodeMessage } from '../../wire/message-body.js';
import type { DecodeReply, DecodeRequest } from './messages.js';
import { splitTree, type TreeChunk } from './tree-chunks.js';

/** Values per chunk, which the main thread can receive in a few milliseconds. */
const CHUNK_VALUES = 10_000;
const MIN_TRANSFER_BYTES = 64 * 1024;

const CALLS = new Map(
  [agent.Call, executor.Call, master.Call, ofAgent.Call, api.Call, ExtendedCall, ...Object.values(internal)].map(
    (type) => [type.fullName, type],
  ),
);

const port = assertPresent(parentPort, 'the decoder must run in a worker thread');
let chunks: Iterator<TreeChunk> | undefined;
/** The next chunk, prepared while the main thread processes the previous one. */
let ahead: IteratorResult<TreeChunk> | undefined;

function handleRequest(request: DecodeRequest): DecodeReply {
  if (request.kind === 'decode') {
    chunks = undefined;
    const type = assertPresent(CALLS.get(request.type), 'the decode worker does not support this message type');
    const message = decodeMessage<object>(request.format, type, request.bytes);
    if (isRejection(message)) return { kind: 'malformed', message: message.message };
    chunks = splitTree(message, CHUNK_VALUES);
  }
  const next = ahead ?? assertPresent(chunks, 'a chunk was requested before a message was decoded').next();
  return next.done === true ? { kind: 'complete' } : { kind: 'chunk', chunk: next.value };
}

/** Returns the buffers of large bytes fields, so that they can be transferred to the main thread without copying. */
function findLargeBuffers(value: unknown): ArrayBuffer[] {
  if (value instanceof Uint8Array) return value.length < MIN_TRANSFER_BYTES ? [] : [value.buffer as ArrayBuffer];
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(findLargeBuffers) : [];
}

port.on('message', (request: DecodeRequest) => {
  if (request.kind === 'decode') ahead = undefined;
  const reply = handleRequest(request);
  port.postMessage(reply, findLargeBuffers(reply));
  ahead = chunks?.next();
});
