/** Role detail page: usage against quota, why it gets no offers, its frameworks, and the quota editor. */
import { useState } from 'react';
import { formatPercent, formatScalar } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { usePart } from '../live/hooks.js';
import { useThing } from '../live/use-thing.js';
import { Loading } from '../parts/say.js';
import { WhyNot } from '../parts/why-not.js';
import type { TableRow } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { QuotaEditor } from './role/quota-editor.js';
import { RoleAmounts } from './role/role-amounts.js';
import { RoleFrameworks } from './role/role-frameworks.js';
import { roleFacts, standingOfRole, withOffers } from './role/standing.js';

/** Also renders for an unused role, so that its quota can be set in advance. */
export default function Role({ params: { role: name = '' } }: PageProps) {
  const thing = useThing('roles', name);
  const cluster = usePart({ part: 'cluster' });
  const totals = usePart({ part: 'totals' });
  const [command, setCommand] = useState('');
  if (thing === undefined) return <Loading lines={12} />;
  const row = thing.state === 'here' ? thing.row : null;
  const facts = row === null ? undefined : roleFacts(row);
  return (
    <Page
      {...headOf(name, row)}
      crumbs={<Link to="/roles">Roles</Link>}
      command={command || shellCommand(['mesoctl', 'why', 'role', name])}
    >
      <div className="cols">
        <div className="w8">
          {facts !== undefined && <RoleAmounts name={name} facts={facts} />}
          {facts !== undefined && <WhyNot title="Why no more offers?" question={{ role: name }} />}
          <RoleFrameworks name={name} />
        </div>
        <QuotaEditor
          role={name}
          cluster={cluster?.name || 'this cluster'}
          has={facts === undefined ? undefined : withOffers(facts)}
          total={totals?.total}
          onCommand={setCommand}
        />
      </div>
    </Page>
  );
}

function headOf(name: string, row: TableRow | null) {
  if (row === null) return { title: `Nobody uses ${name}`, lead: 'A quota can be set all the same.' };
  const { allocated, dominant_share, fair_share, weight } = roleFacts(row);
  const fair = fair_share === null ? ', and wants no more now' : `; ${formatPercent(fair_share)} would be fair`;
  return {
    title: `${name} ${standingOfRole(row)}`.trim(),
    severity: row.severity,
    lead: `It has ${formatScalar(allocated.cpus)} cpus, ${formatPercent(dominant_share)} of the cluster${fair}. Its weight is ${weight}.`,
  };
}
