/** Worker thread that decodes large bodies and returns each message in chunks, one per request. */
import { parentPort } from 'node:worker_threads';
import { present } from '../../base/assert.js';
import { isRejection } from '../../base/rejection.js';
import * as agent from '../../wire/gen/agent.js';
import * as executor from '../../wire/gen/executor.js';
import * as internal from '../../wire/gen/internal.js';
import * as master from '../../wire/gen/master.js';
import * as ofAgent from '../../wire/gen/mesoctl-agent.js';
import * as api from '../../wire/gen/mesoctl-api.js';
import * as scheduler from '../../wire/gen/scheduler.js';
import { decodeMessage } from '../../wire/message-body.js';
import type { DecodeReply, DecodeRequest } from './messages.js';
import { cut, type Piece } from './pieces.js';

/** Values per chunk, which the main thread can receive in a few milliseconds. */
const PIECE_VALUES = 10_000;

const CALLS = new Map(
  [agent.Call, executor.Call, master.Call, ofAgent.Call, api.Call, scheduler.Call, ...Object.values(internal)].map(
    (type) => [type.fullName, type],
  ),
);

const port = present(parentPort, 'this file runs as a worker');
let pieces: Iterator<Piece> | undefined;
/** The next chunk, prepared while the main thread processes the previous one. */
let ahead: IteratorResult<Piece> | undefined;

function answer(request: DecodeRequest): DecodeReply {
  if (request.kind === 'decode') {
    pieces = undefined;
    const type = present(CALLS.get(request.type), 'calls are decoded here');
    const message = decodeMessage<object>(request.format, type, request.bytes);
    if (isRejection(message)) return { kind: 'malformed', message: message.message };
    pieces = cut(message, PIECE_VALUES);
  }
  const next = ahead ?? present(pieces, 'pieces belong to a message').next();
  return next.done === true ? { kind: 'complete' } : { kind: 'piece', piece: next.value };
}

port.on('message', (request: DecodeRequest) => {
  if (request.kind === 'decode') ahead = undefined;
  port.postMessage(answer(request));
  ahead = pieces?.next();
});
