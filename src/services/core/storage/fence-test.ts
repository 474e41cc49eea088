/**
 * The scheduler's part of `storage test`. The command deploys an app with a scratch volume, moves it and writes to it.
 * The scheduler tries to take the volume from its holder, and stores the result.
 *
 * Invariant: only the volume of the test app is attached twice, or detached from a connected agent that has it mounted.
 */

import type { ControllerCall, ControllerResult } from '../../../wire/csi-controller.js';
import type { App } from '../../records/apps.js';
import type { FenceTest, NetworkVolume } from '../../records/network-volumes.js';
import { TEST_APP } from '../../records/storage-classes.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { recordNetworkVolume } from '../reservations/network-transitions.js';
import { findNode } from '../state/network-groups.js';
import { isReservationRetained } from '../state/reservation-states.js';
import type { ServicesState } from '../state/services-state.js';
import type { ServicesContext } from '../step/context.js';
import { hasSameSettings, recordTest } from './classes.js';

type Request = Extract<ServicesChange, { readonly type: 'storage-test' }>;

export function controlFenceTest(context: ServicesContext, request: Request, author?: string): AppChangeResult {
  const { state } = context;
  const reservation =
    findTestApp(state) &&
    state.reservations
      .of(TEST_APP.id)
      .find((one) => one.instanceId === request.instanceId && isReservationRetained(one));
  const [volume] = reservation?.networkVolumes ?? [];
  const storageClass = volume && state.storageClasses.get(volume.className);
  if (reservation === undefined || volume === undefined || storageClass === undefined)
    return refuse('its volume has been deleted');
  if (!hasSameSettings(storageClass, volume)) return refuse('the settings of the class have changed meanwhile');
  if (request.action === 'record') {
    if (request.fences && volume.fenceTest?.stage !== 'taken') return refuse('its volume has not been detached');
    return recordTest(context, storageClass, request.fences, author);
  }
  const { fenceTest, nodeIds = [], plugin, step } = volume;
  if (step !== 'held' || fenceTest !== undefined)
    return refuse('its volume is not mounted, or has been detached before');
  const nodeId = findNode(state.agents.get(request.agentId), plugin)?.nodeId;
  if (nodeId === undefined || nodeIds.includes(nodeId)) return refuse('its second agent is not available');
  const contested = { ...volume, nodeIds: [...nodeIds, nodeId], fenceTest: { stage: 'second-attach' } } as const;
  recordNetworkVolume(context, reservation, contested);
  return { type: 'done' };
}

/** Returns the call of the test's stage, if it has one. */
export function fenceTestCallOf(volume: NetworkVolume): ControllerCall | undefined {
  const { fenceTest, fsType, nodeIds: [holder = '', second = ''] = [], plugin, provider } = volume;
  const target = { plugin, providerId: provider?.id ?? '' };
  if (fenceTest?.stage === 'detach') return { type: 'detach', ...target, nodeId: holder };
  if (fenceTest?.stage !== 'second-attach' && fenceTest?.stage !== 'attach') return undefined;
  return { type: 'attach', ...target, nodeId: second, fsType, context: provider?.context };
}

/** Only a conflict shows that the storage refuses a second node. Any other failure ends the test without a result. */
export function afterFenceTestCall({ fenceTest }: NetworkVolume, result: ControllerResult): FenceTest {
  const isSecond = fenceTest?.stage === 'second-attach';
  if (result.type !== 'done')
    return isSecond && result.isConflict ? { stage: 'detach' } : { stage: 'failed', error: result.message };
  if (isSecond) return { stage: 'attached-twice' };
  return { stage: fenceTest?.stage === 'detach' ? 'attach' : 'taken' };
}

export function findTestApp({ apps }: ServicesState): App | undefined {
  const app = apps.get(TEST_APP.id);
  return app?.spec.labels[TEST_APP.label] === undefined || app.isDeleting ? undefined : app;
}

function refuse(cause: string): AppChangeResult {
  return { type: 'refused', status: 409, message: `cannot continue the storage test: ${cause}. Run the test again` };
}
