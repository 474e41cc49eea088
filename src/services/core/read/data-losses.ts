/** The problems of volumes that lack data which they had before. Pure. */

import { adviseOnLoss, describeLoss, firstLossOf } from '../../api/messages/loss-messages.js';
import { isReadyInstance } from '../../diagnosis/app-obstacle.js';
import { adviseOnLostMember } from '../../diagnosis/replica-advice.js';
import type { App } from '../../records/apps.js';
import { uuidOf } from '../../records/instance-id.js';
import { SEVERITIES, type ServiceProblem } from '../../records/problems.js';
import { type OpenLoss, type ReservationStatus, sharedVolumeIn } from '../../records/reservations.js';
import { sharedVolumesOf } from '../../spec/shared-volumes.js';
import type { ServicesView } from '../model/view.js';
import { findSurplusCopies } from '../state/backup-jobs.js';
import { hasCurrentData, presenceOf, reservationUseOf } from '../state/reservation-states.js';

interface AffectedCopy {
  readonly copy: ReservationStatus;
  readonly loss: OpenLoss;
}

/** Returns a problem for each affected shared volume or instance on which a service runs, or would start. */
export function listLossProblems(view: ServicesView) {
  return selectAffected(view, view.allReservations()).map((affected) => {
    const { copy, loss } = affected;
    const id = sharedVolumeIn(copy) ? copy.appId : `${copy.appId}/${uuidOf(copy.instanceId).slice(0, 8)}`;
    const summary = `has lost data${loss.isHeld ? ', and no task starts on it' : ''}`;
    return { copy, problem: toProblem(view, affected, { kind: 'volume', id, summary }) };
  });
}

/** Returns the first loss among the app's volumes, for the reports of that app. The problem list names the volume instead. */
export function findAppLossProblem(view: ServicesView, { isDeleting, spec }: App): ServiceProblem | undefined {
  const shared = sharedVolumesOf(spec).flatMap((volume) => view.sharedVolumeOf(volume).current ?? []);
  const [first] = isDeleting ? [] : selectAffected(view, [...shared, ...view.reservationsOf(spec.id)]);
  return first && toProblem(view, first, { kind: 'app', id: spec.id, summary: 'has a volume that has lost data' });
}

function selectAffected(view: ServicesView, copies: readonly ReservationStatus[]): readonly AffectedCopy[] {
  return copies.flatMap((copy) => {
    const loss = firstLossOf(copy);
    if (loss === undefined || presenceOf(copy) !== 'created' || !hasCurrentData(copy)) return [];
    const isWanted = sharedVolumeIn(copy)
      ? view.projects.has(loss.project ?? '')
      : reservationUseOf(copy) !== 'kept' && !findSurplusCopies(view, copy.appId).has(copy.instanceId);
    return isWanted ? { copy, loss } : [];
  });
}

function toProblem(
  view: ServicesView,
  { copy, loss }: AffectedCopy,
  subject: Pick<ServiceProblem, 'id' | 'kind' | 'summary'>,
): ServiceProblem {
  const spec = view.apps.get(copy.appId)?.spec;
  const isReplaceable = spec?.hasMembers && loss.isHeld;
  const ready = isReplaceable ? [...view.instancesOf(copy.appId).values()].filter(isReadyInstance).length : 0;
  const ofMember = adviseOnLostMember(copy, ready);
  const advice = ofMember ? { text: ofMember.text } : adviseOnLoss(copy, loss, spec?.instances);
  const code = 'data-lost';
  return { ...subject, code, severity: SEVERITIES[code], cause: describeLoss(copy, loss), since: loss.at, advice };
}
