/** Shows how fresh the data is and which master provides it. Stale data stays visible and is labelled as stale. */
import { formatAge } from '../../../base/text/format.js';
import { Glyph } from '../components/state.js';
import { useTickingText } from '../live/age.js';
import { masterNow, retryConnection, useIsConnectionLost, useIsPageOutdated } from '../live/hooks.js';
import { masterConnection } from '../live/page-connection.js';
import type { ClusterPayload } from '../protocol.js';
import { OtherMasters, useOtherMasters } from './other-masters.js';

interface FreshnessProps {
  readonly cluster: ClusterPayload | undefined;
}

/** Returns when the data became stale, in Unix seconds on the master's clock. Undefined if it is not stale. */
function staleSince(cluster: ClusterPayload | undefined): number | undefined {
  if (masterConnection.state.kind === 'lost') return masterNow() - (Date.now() - masterConnection.state.sinceMs) / 1000;
  return cluster?.connection.kind === 'stale' ? cluster.connection.since : undefined;
}

export function Freshness({ cluster }: FreshnessProps) {
  const isLost = useIsConnectionLost();
  const age = useTickingText(() => formatAge(masterNow() - (staleSince(cluster) ?? masterNow())));
  const kind = isLost ? 'stale' : cluster?.connection.kind;
  if (kind === 'stale') return <span className="fresh stale">{age} old</span>;
  if (kind !== 'live') return <span className="fresh stale">Connecting</span>;
  return (
    <span className="fresh" title={`From the leader ${cluster?.leader}, by way of ${cluster?.servedBy}`}>
      Live<span className="u"> {cluster?.leader}</span>
    </span>
  );
}

/** Banner that explains why the data is stale and offers a retry. */
export function StaleBanner({ cluster }: FreshnessProps) {
  const isLost = useIsConnectionLost();
  const isPageOld = useIsPageOutdated();
  const others = useOtherMasters(cluster);
  const connection = cluster?.connection;
  if (isPageOld && !isLost) return <UpgradeBanner />;
  if (!isLost && connection?.kind !== 'stale') return null;
  const reason = !isLost && connection?.kind === 'stale' ? connection.reason : 'this master does not answer';
  return (
    <div className="banner" role="status">
      <Glyph severity="unknown" />
      <span>
        <strong>What you see is old:</strong> {reason}. Running tasks go on, and so does this page when it hears of them
        again. {isLost && <OtherMasters addresses={others} />}
      </span>
      <button type="button" className="btn" onClick={retryConnection}>
        Try now
      </button>
    </div>
  );
}

function UpgradeBanner() {
  return (
    <div className="banner" role="status">
      <Glyph severity="waiting" />
      <span>The master has another version now than this page.</span>
      <button type="button" className="btn" onClick={() => location.reload()}>
        Load the new page
      </button>
    </div>
  );
}
