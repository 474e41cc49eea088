/**
 * Extends the ACKNOWLEDGE call to carry several acknowledgements (docs/extension-api.md#acknowledgement-batches),
 * because an HTTP request costs more than the acknowledgement itself. The extra field is declared here, so that the v1
 * schema stays identical to Mesos's.
 */
import * as scheduler from './gen/scheduler.js';
import { messageType } from './schema.js';

/** The header that negotiates batches. SUBSCRIBE sends the value 1, and a master that supports them echoes it. */
export const ACKNOWLEDGEMENT_BATCHES_HEADER = 'mesoctl-acknowledgement-batches';

/** Maximum additional acknowledgements in one call, which limits the time that the call takes in the master. */
export const MAX_MORE_ACKNOWLEDGEMENTS = 100;

const FIELD_NUMBER = 100;

export interface ExtendedCall extends scheduler.Call {
  more_acknowledgements?: scheduler.Call_Acknowledge[] | undefined;
}

const { fullName, unrolled } = scheduler.Call;

export const ExtendedCall = messageType<ExtendedCall>(
  fullName,
  () => [
    ...scheduler.Call.fields,
    {
      no: FIELD_NUMBER,
      name: 'more_acknowledgements',
      label: 'repeated',
      kind: 'message',
      message: scheduler.Call_Acknowledge,
    },
  ],
  unrolled && {
    // Override only `write`. The generated reader already looks up unknown tags in the field table.
    ...unrolled,
    write(writer, call, byNumber, unset) {
      if (call.more_acknowledgements !== undefined) byNumber[FIELD_NUMBER](writer, call.more_acknowledgements);
      unrolled.write(writer, call, byNumber, unset);
    },
  },
);
