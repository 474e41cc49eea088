/** List page for projects. */

import { EmptyState } from '../components/empty-state.js';
import { useSubscription } from '../live/hooks.js';
import { ForOperators } from '../shell/account.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { hasServicesData, ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';
import { ProjectsPanel } from './apps/services-overview.js';

const PAGE = { title: 'Projects', command: 'mesoctl project list' };

export default function Projects() {
  const payload = useSubscription({ part: 'projects' });
  if (payload === undefined || !hasServicesData(payload)) return <ServicesPlaceholder payload={payload} {...PAGE} />;
  const newProject = (
    <ForOperators>
      <Link className="btn main" to="/new-project">
        New project
      </Link>
    </ForOperators>
  );
  return (
    <Page {...PAGE} actions={newProject}>
      <ServicesErrorBanner error={payload.error} />
      <ProjectsPanel title="All projects" list={payload} />
      {payload.total === 0 && (
        <EmptyState title="No projects yet">
          A project runs the services of one Compose file. Paste the file under New project, or run this in its folder:{' '}
          <code className="copy">mesoctl project deploy</code>
        </EmptyState>
      )}
    </Page>
  );
}
