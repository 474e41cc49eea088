/**
 * Extends ACKNOWLEDGE and ACCEPT to carry several messages. An HTTP request costs more than an acknowledgement
 * (docs/reference/extension-api.md#acknowledgement-batches), and the launches of a gang must arrive together
 * (docs/reference/protocol.md#accept-batches). KILL can carry its cause.
 * The extra fields are declared here, so that the v1 schema stays identical to Mesos's.
 */
import { encodeProtobuf } from './codec.js';
import * as scheduler from './gen/scheduler.js';
import { messageType } from './schema.js';

/** The header that negotiates batches. SUBSCRIBE sends the value 1, and a master that supports them echoes it. */
export const ACKNOWLEDGEMENT_BATCHES_HEADER = 'mesoctl-acknowledgement-batches';

/** Maximum additional acknowledgements in one call, which limits the time that the call takes in the master. */
export const MAX_MORE_ACKNOWLEDGEMENTS = 100;

/** A master that supports `more_accepts` answers SUBSCRIBE with the value 1 in this header. */
export const ACCEPT_BATCHES_HEADER = 'mesoctl-accept-batches';
export const MAX_MORE_ACCEPTS = 2_000;
/** Leaves room for the rest of the call within the master's limit of 16 MiB. */
const MAX_ACCEPT_BATCH_BYTES = 15 * 1024 * 1024;

const ACKNOWLEDGEMENTS_FIELD = 100;
const ACCEPTS_FIELD = 101;
const KILL_CAUSE_FIELD = 102;

export interface ExtendedCall extends scheduler.Call {
  more_acknowledgements?: scheduler.Call_Acknowledge[] | undefined;
  more_accepts?: scheduler.Call_Accept[] | undefined;
  /** For the KILL of a job's task, the text of `KillCause` in link.proto. */
  kill_cause?: string | undefined;
}

const { fullName, unrolled } = scheduler.Call;

export const ExtendedCall = messageType<ExtendedCall>(
  fullName,
  () => [
    ...scheduler.Call.fields,
    {
      no: ACKNOWLEDGEMENTS_FIELD,
      name: 'more_acknowledgements',
      label: 'repeated',
      kind: 'message',
      message: scheduler.Call_Acknowledge,
    },
    { no: ACCEPTS_FIELD, name: 'more_accepts', label: 'repeated', kind: 'message', message: scheduler.Call_Accept },
    { no: KILL_CAUSE_FIELD, name: 'kill_cause', label: 'optional', kind: 'scalar', scalar: 'string' },
  ],
  unrolled && {
    // Override only `write`. The generated reader already looks up unknown tags in the field table.
    ...unrolled,
    write(writer, call, byNumber, unset) {
      if (call.kill_cause !== undefined) byNumber[KILL_CAUSE_FIELD](writer, call.kill_cause);
      if (call.more_accepts !== undefined) byNumber[ACCEPTS_FIELD](writer, call.more_accepts);
      if (call.more_acknowledgements !== undefined)
        byNumber[ACKNOWLEDGEMENTS_FIELD](writer, call.more_acknowledgements);
      unrolled.write(writer, call, byNumber, unset);
    },
  },
);

/** Whether one call in protobuf can carry all of `accepts`. */
export function fitsAcceptBatch(accepts: readonly scheduler.Call_Accept[]): boolean {
  let bytes = 0;
  return accepts.every((accept, at) => {
    bytes += encodeProtobuf(scheduler.Call_Accept, accept).length;
    return at <= MAX_MORE_ACCEPTS && bytes <= MAX_ACCEPT_BATCH_BYTES;
  });
}
