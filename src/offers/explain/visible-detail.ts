/**
 * Removes other teams from a reason before it is formatted. What remains is the state of agents, which every account may
 * view, and the figures of the viewer's own roles. Pure.
 */
import type { ExplainViewer, ReasonDetail } from './types.js';

export function visibleDetail(detail: ReasonDetail, viewer: ExplainViewer | undefined): ReasonDetail {
  if (viewer === undefined) return detail;
  const holders = detail.holders?.filter(({ frameworkId, role }) =>
    frameworkId === undefined ? viewer.seesRole(role) : viewer.seesOffer({ frameworkId, role }),
  );
  switch (detail.code) {
    case 'OFFERED':
      return { ...detail, holders, sinceUnixMs: holders?.[0]?.sinceUnixMs };
    case 'HEADROOM':
      return { ...detail, holders: holders?.filter(({ role }) => viewer.seesQuota(role)) };
    case 'QUOTA_LIMIT':
      // The consumption of an ancestor includes that of its other subroles.
      return detail.role === undefined || (viewer.seesRole(detail.role) && viewer.seesQuota(detail.role))
        ? detail
        : { ...detail, shortages: detail.shortages?.map(({ limit: _, consumed: __, ...shortage }) => shortage) };
    case 'DRF_ORDER':
      return { code: detail.code, isDrawn: detail.isDrawn };
    default:
      return holders === undefined ? detail : { ...detail, holders };
  }
}
