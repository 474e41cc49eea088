/** The shape of a call of an agent's extension API. Source: mesoctl/agent.proto. */
import type { Rejection } from '../../base/rejection.js';
import type * as api from '../gen/mesoctl-agent.js';
import { expecting, failedCall, type PayloadTable, validateCallShape } from './call-shape.js';

const PAYLOADS: PayloadTable<api.Call_Type, api.Call> = {
  UNKNOWN: null,
  LIST_IMAGES: null,
  PULL_IMAGE: 'pull_image',
  PRUNE_IMAGES: null,
  LIST_NETWORKS: null,
  CONTAINER_USAGE: 'container_usage',
  READ_OUTPUT: 'read_output',
};

/** Why `call` cannot be a call; undefined when it can. UNKNOWN passes (501). */
export function validateAgentExtensionCall(call: api.Call): Rejection | undefined {
  const isNameless = call.type === 'PULL_IMAGE' && call.pull_image?.name === '';
  return failedCall('mesoctl', isNameless ? expecting('pull_image.name') : validateCallShape(call, PAYLOADS));
}
