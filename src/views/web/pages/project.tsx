/** Project detail page: the cause of a problem, the release's progress, and tabs for status, logs and history. */

import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { projectChangePrompt } from '../../fields/services/change-prompts.js';
import type { ProjectDetail } from '../../fields/services/service-rows.js';
import { DialogButton } from '../components/confirm-button.js';
import { DetailContent } from '../components/details.js';
import { EmptyState } from '../components/empty-state.js';
import { Tabs } from '../components/tabs.js';
import { useSubscription } from '../live/hooks.js';
import type { PageProps } from '../routes.js';
import { ForOperators } from '../shell/account.js';
import { loadOnDemand } from '../shell/on-demand.js';
import { Page } from '../shell/page.js';
import { detailPath, Link } from '../shell/router.js';
import { ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';
import { DefinitionPanel, ExplanationBox } from './apps/service-panels.js';
import { CauseLogs, ProjectLogs, ProjectStatus, ProjectUrls } from './project/project-panels.js';

const ChangeDialog = loadOnDemand(() => import('./project/change-dialog.js'), null);
const DeleteDialog = loadOnDemand(() => import('./project/delete-dialog.js'), null);

export default function Project({ params: { project: name = '' } }: PageProps) {
  const payload = useSubscription({ part: 'project', project: name });
  const command = shellCommand(['mesoctl', 'project', 'show', name]);
  const crumbs = <Link to="/projects">Projects</Link>;
  if (payload?.found == null) {
    if (payload === undefined || payload.services === 'none' || payload.error !== '')
      return <ServicesPlaceholder payload={payload} title={name} command={command} />;
    return (
      <Page title="Project not found" command="mesoctl project list" crumbs={crumbs}>
        <EmptyState title="Unknown project">
          <code>{name}</code> does not exist, or you lack permission to view it.
        </EmptyState>
      </Page>
    );
  }
  const { found } = payload;
  const { definition, explanation, history, logTasks, restoredRelease, row } = found;
  const restored = restoredRelease === undefined ? '' : ` Release ${restoredRelease} is running again.`;
  return (
    <Page
      key={name}
      title={found.title}
      severity={row.severity}
      lead={`Release ${row.release}.${restored} ${formatCount(row.ready)} of ${formatCountWithNoun(row.wanted, 'instance')} ready.`}
      crumbs={crumbs}
      command={command}
      actions={<ProjectActions project={found} />}
    >
      <ServicesErrorBanner error={payload.error} />
      <ProjectUrls urls={found.urls} />
      <ExplanationBox explanation={explanation} severity={row.severity}>
        {logTasks.length > 0 && <CauseLogs project={found} />}
      </ExplanationBox>
      <Tabs
        tabs={{
          Status: () => <ProjectStatus project={found} />,
          Logs: () => <ProjectLogs project={found} />,
          Configuration: () => <DefinitionPanel lines={definition} />,
          History: () => <DetailContent section={history} />,
        }}
      />
    </Page>
  );
}

function ProjectActions({ project }: { readonly project: ProjectDetail }) {
  const { changes, key: name } = project.row;
  return (
    <>
      <ForOperators>
        <Link className="btn" to={`${detailPath('projects', name)}/edit`}>
          Edit
        </Link>
      </ForOperators>
      {changes.map((change) => {
        const button = (
          <DialogButton
            key={change.action}
            dialogId={change.action}
            name={`${projectChangePrompt(name, change).name}…`}
          >
            {(onClose) => <ChangeDialog project={project} initial={change} onClose={onClose} />}
          </DialogButton>
        );
        // The wrapper keeps the rollback button visible on phones, where bare buttons move into the action sheet.
        return change.action === 'rollback' ? <div key={change.action}>{button}</div> : button;
      })}
      <DialogButton name="Delete…">{(onClose) => <DeleteDialog project={name} onClose={onClose} />}</DialogButton>
    </>
  );
}
