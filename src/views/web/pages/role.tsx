/** Role detail page: usage against quota, why it gets no offers, its frameworks, and the quota editor. */
import { useState } from 'react';
import { formatPercent, formatScalar } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { DetailPanel } from '../components/details.js';
import { LoadingSkeleton } from '../components/empty-state.js';
import { OfferExplanation } from '../components/offer-explanation.js';
import { useSubscription } from '../live/hooks.js';
import { useEntity } from '../live/use-entity.js';
import type { TableRow } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { QuotaEditor } from './role/quota-editor.js';
import { RoleFrameworks } from './role/role-frameworks.js';
import { allocatedPlusOffered, roleRecordFromRow, roleStatusPhrase } from './role/status.js';

/** Also renders for an unused role, so that its quota can be set in advance. */
export default function Role({ params: { role: name = '' } }: PageProps) {
  const entity = useEntity('roles', name);
  const details = useSubscription({ part: 'details', table: 'roles', key: name });
  const cluster = useSubscription({ part: 'cluster' });
  const totals = useSubscription({ part: 'totals' });
  const [command, setCommand] = useState('');
  if (entity === undefined) return <LoadingSkeleton lines={12} />;
  const row = entity.state === 'here' ? entity.row : null;
  const record = row === null ? undefined : roleRecordFromRow(row);
  return (
    <Page
      {...headOf(name, row)}
      crumbs={<Link to="/roles">Roles</Link>}
      command={command || shellCommand(['mesoctl', 'why', 'role', name])}
    >
      <div className="cols">
        <div className="w8">
          {record !== undefined && <DetailPanel section={details?.sections[0]} />}
          {record !== undefined && <OfferExplanation title="Why no more offers?" query={{ role: name }} />}
          {details?.sections[1] !== undefined && <DetailPanel section={details.sections[1]} />}
          <RoleFrameworks name={name} />
        </div>
        <QuotaEditor
          role={name}
          cluster={cluster?.name || 'this cluster'}
          has={record === undefined ? undefined : allocatedPlusOffered(record)}
          total={totals?.total}
          onCommand={setCommand}
        />
      </div>
    </Page>
  );
}

function headOf(name: string, row: TableRow | null) {
  if (row === null) return { title: `Role ${name} is not in use`, lead: 'You can still set a quota for it.' };
  const { allocated, dominant_share, fair_share, weight } = roleRecordFromRow(row);
  const fair = fair_share === null ? ', with no further demand' : ` (fair share: ${formatPercent(fair_share)})`;
  return {
    title: `${name} ${roleStatusPhrase(row)}`.trim(),
    severity: row.severity,
    lead: `Allocated ${formatScalar(allocated.cpus)} cpus, ${formatPercent(dominant_share)} of the cluster${fair}. Weight: ${weight}.`,
  };
}
