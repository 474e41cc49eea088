/**
 * Removes information about other teams from a blocking reason before it is formatted. What remains is the state of
 * agents, which every account may view, and the amounts of the viewer's own roles. Pure.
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
      // Hide the limit and consumption unless the viewer may see the limiting role. That role can be an ancestor, whose
      // consumption includes other subroles.
      return detail.role === undefined || (viewer.seesRole(detail.role) && viewer.seesQuota(detail.role))
        ? detail
        : { ...detail, shortages: detail.shortages?.map(({ limit: _, consumed: __, ...shortage }) => shortage) };
    case 'DRF_ORDER':
      return { code: detail.code, isDrawn: detail.isDrawn };
    default:
      return holders === undefined ? detail : { ...detail, holders };
  }
}
