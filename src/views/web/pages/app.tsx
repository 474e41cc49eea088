/** App detail page: the cause of a problem, the current rollout, and tabs for status, logs, configuration and versions. */

import { hasContent, joinSpans } from '../../fields/details/details.js';
import { readyInstancesText } from '../../fields/services/headlines.js';
import { DetailFieldList, DetailPanel, DetailText } from '../components/details.js';
import { Tabs } from '../components/tabs.js';
import { detailPath } from '../shell/router.js';
import { AppLogs, AppUsagePanel, RecentLogsPanel } from './apps/app-activity.js';
import { DefinitionPanel, DiffView, ExplanationBox } from './apps/service-panels.js';
import './apps/apps.css';
import { useState } from 'react';
import { formatCount } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { appHeadline, shortInstanceId } from '../../fields/services/headlines.js';
import type { AppRow, InstanceRow } from '../../fields/services/service-rows.js';
import type { AppPayload } from '../apps-protocol.js';
import { EmptyState } from '../components/empty-state.js';
import { EntityLink, entityPath } from '../components/entity-link.js';
import { Panel } from '../components/panel.js';
import { StatusLabel } from '../components/state.js';
import { Age } from '../live/age.js';
import { useSubscription } from '../live/hooks.js';
import type { PageProps } from '../routes.js';
import { ForOperators } from '../shell/account.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import type { GridColumn } from '../table/columns.js';
import { Grid } from '../table/grid.js';
import { AppActions, RollbackButton, RolloutControlButtons } from './apps/app-actions.js';
import { servicePath, TaskLink, TaskLogAndShellLinks } from './apps/app-links.js';
import { AppTrafficPanel } from './apps/app-traffic.js';
import { ServicesErrorBanner, ServicesPlaceholder } from './apps/no-services.js';

export default function App({ params: { app: name = '' } }: PageProps) {
  const payload = useSubscription({ part: 'app', app: `/${name}` });
  const cluster = useSubscription({ part: 'cluster' });
  const command = shellCommand(['mesoctl', 'app', 'show', name]);
  if (payload?.row == null) {
    if (payload === undefined || payload.services === 'none' || payload.error !== '')
      return <ServicesPlaceholder payload={payload} title={name} command={command} />;
    return <NoApp name={name} />;
  }
  return (
    <KnownApp
      key={name}
      payload={payload}
      row={payload.row}
      cluster={cluster?.name || 'this cluster'}
      command={command}
    />
  );
}

function NoApp({ name }: { readonly name: string }) {
  return (
    <Page title="App not found" command="mesoctl app list" crumbs={<Link to="/apps">Apps</Link>}>
      <EmptyState title="Unknown app ID">
        <code>{name}</code> does not exist, or you lack permission to view it.
      </EmptyState>
    </Page>
  );
}

interface KnownAppProps {
  readonly payload: AppPayload;
  readonly row: AppRow;
  readonly cluster: string;
  readonly command: string;
}

function KnownApp({ payload, row, cluster, command }: KnownAppProps) {
  const headline = appHeadline(row);
  const logsPath = `${detailPath('apps', row.key.slice(1))}?tab=logs`;
  return (
    <Page
      {...headline}
      lead={
        <>
          {payload.explanation ? `${readyInstancesText(row)}.` : headline.lead}
          <Urls urls={payload.urls} />
        </>
      }
      crumbs={<Link to="/apps">Apps</Link>}
      command={command}
      actions={<AppActions row={row} payload={payload} cluster={cluster} />}
    >
      <ServicesErrorBanner error={payload.error} />
      <ExplanationBox explanation={payload.explanation} severity={row.severity}>
        {row.failure !== null && payload.logTasks.length > 0 && (
          <Link className="btn" to={logsPath}>
            Open the logs
          </Link>
        )}
      </ExplanationBox>
      {payload.rollout !== null && <Rollout payload={payload} row={row} />}
      <Tabs
        tabs={{
          Status: () => <Status payload={payload} row={row} logsPath={logsPath} />,
          Logs: () => <AppLogs app={row.key} tasks={payload.logTasks} />,
          Configuration: () => <Configuration payload={payload} row={row} />,
          Versions: () => <Versions payload={payload} row={row} cluster={cluster} />,
        }}
      />
    </Page>
  );
}

const MAX_HEADLINE_URLS = 3;

/** The Routes panel lists all of them. */
function Urls({ urls }: { readonly urls: readonly string[] }) {
  if (urls.length === 0) return null;
  const links = urls.slice(0, MAX_HEADLINE_URLS).map((url) => ({ text: url, link: { url } }));
  return (
    <span className="app-urls">
      <DetailText value={joinSpans(links, ' · ')} />
    </span>
  );
}

/** The sections that change while the app runs, or lead to its data. The others are on the configuration tab. */
const STATUS_SECTIONS: ReadonlySet<string> = new Set(['Containers', 'Routes', 'Mounts', 'Volumes', 'Events']);

interface StatusProps {
  readonly payload: AppPayload;
  readonly row: AppRow;
  readonly logsPath: string;
}

function Status({ payload, row, logsPath }: StatusProps) {
  const { details, logTasks, trafficHistory } = payload;
  return (
    <>
      <div className="cols">
        <div className="w8">
          <Instances payload={payload} />
          {logTasks.length > 0 && <RecentLogsPanel app={row.key} tasks={logTasks} allPath={logsPath} />}
          {details.sections.map(
            (section) => STATUS_SECTIONS.has(section.title) && <DetailPanel key={section.title} section={section} />,
          )}
        </div>
        <Panel title="Details" wide={4}>
          <DetailFieldList fields={details.fields} />
        </Panel>
      </div>
      {trafficHistory && <AppTrafficPanel history={trafficHistory} />}
      {logTasks.length > 0 && <AppUsagePanel tasks={logTasks} />}
    </>
  );
}

function Configuration({
  payload: { definition, details },
  row,
}: {
  readonly payload: AppPayload;
  readonly row: AppRow;
}) {
  const sections = details.sections.filter((section) => !STATUS_SECTIONS.has(section.title) && hasContent(section));
  const editLink = row.state !== 'deleting' && (
    <ForOperators>
      <p className="configuration-edit">
        <Link to={`${servicePath('app', row.key)}/edit`}>Edit the configuration</Link>
      </p>
    </ForOperators>
  );
  if (sections.length === 0)
    return (
      <>
        {editLink}
        <DefinitionPanel lines={definition} />
      </>
    );
  return (
    <>
      {editLink}
      <div className="cols">
        <div className="w7">
          {sections.map((section) => (
            <DetailPanel key={section.title} section={section} />
          ))}
        </div>
        <div className="w5">
          <DefinitionPanel lines={definition} />
        </div>
      </div>
    </>
  );
}

/** Rollout progress as one square per instance: filled for new, empty for old, and dashed while in transition. */
function Rollout({ payload, row }: { readonly payload: AppPayload; readonly row: AppRow }) {
  const { rollout, rows } = payload;
  if (rollout === null) return null;
  return (
    <Panel title="Rollout" about={`${formatCount(rollout.done)} of ${formatCount(row.wanted)} done`}>
      <p>{rollout.text}</p>
      <ol className="instances">
        {rows.toSorted(compareSquares).map((instance) => (
          <li key={instance.key}>
            <Square instance={instance} />
          </li>
        ))}
      </ol>
      <p className="hint">
        Each square is an instance. Blue: new and ready. Dashed: not ready. Red: failing. Plain: old.
      </p>
      {rollout.steps.length > 0 && (
        <div className="actions">
          <RolloutControlButtons row={row} steps={rollout.steps} />
        </div>
      )}
    </Panel>
  );
}

/** Sorts new instances before old ones, and ready instances first within each version. */
function compareSquares(a: InstanceRow, b: InstanceRow): number {
  const rank = ({ isOld, severity }: InstanceRow) => 2 * Number(isOld) + Number(severity !== 'normal');
  return rank(a) - rank(b);
}

function Square({ instance: { isOld, severity, state, task } }: { readonly instance: InstanceRow }) {
  const label = `${isOld ? 'old' : 'new'} version, ${state.toLowerCase()}`;
  const style = severity === 'normal' ? (isOld ? 'old' : 'new') : severity;
  if (task === '')
    return (
      <span className={style} title={label}>
        <span className="sr-only">{label}</span>
      </span>
    );
  return (
    <Link className={style} to={entityPath('tasks', task)} title={label}>
      <span className="sr-only">{label}</span>
    </Link>
  );
}

/** The number of instances that are listed until the user asks for more, so that the panels below stay in view. */
const FIRST_INSTANCES = 12;

function Instances({ payload }: { readonly payload: AppPayload }) {
  const { instanceCount, rollout } = payload;
  const [isExpanded, setExpanded] = useState(false);
  const rows = isExpanded ? payload.rows : payload.rows.slice(0, FIRST_INSTANCES);
  // An empty Note column would take the width that the hostnames need.
  const columns = rows.some(({ note }) => note !== '') ? COLUMNS : COLUMNS.filter(({ heading }) => heading !== 'Note');
  const title = rows.some(({ member }) => member !== undefined) ? 'Members' : 'Instances';
  return (
    <Panel title={title} about={instanceCount === 0 ? undefined : `${formatCount(instanceCount)}, problems first`}>
      {rows.length === 0 && <p className="hint">No instances.</p>}
      {rows.length > 0 && (
        <Grid
          caption={title}
          columns={rollout === null ? columns : [...columns, VERSION]}
          rows={rows}
          keyOf={({ key }) => key}
        />
      )}
      {instanceCount > rows.length && (
        <p className="hint">
          The first {formatCount(rows.length)} are shown.{' '}
          {!isExpanded && (
            <button type="button" className="btn plain" onClick={() => setExpanded(true)}>
              Show more
            </button>
          )}
        </p>
      )}
    </Panel>
  );
}

const COLUMNS: readonly GridColumn<InstanceRow>[] = [
  {
    heading: 'Instance',
    cardSlot: 'title',
    cell: ({ isLeader, key, member, task }) => (
      <>
        <TaskLink task={task}>{member ?? shortInstanceId(key)}</TaskLink>
        {isLeader && <strong> (leader)</strong>}
      </>
    ),
  },
  {
    heading: 'State',
    cardSlot: 'status',
    cell: ({ severity, state }) => <StatusLabel severity={severity}>{state}</StatusLabel>,
  },
  { heading: 'Note', isHeadingHidden: true, cardSlot: 'detail', style: 'flex', cell: ({ note }) => note },
  {
    heading: 'Output',
    isHeadingHidden: true,
    cardSlot: 'left',
    cell: ({ state, task }) => (
      <TaskLogAndShellLinks task={task} isLive={state !== 'Starting' && state !== 'Unreachable'} />
    ),
  },
  {
    heading: 'Agent',
    cardSlot: 'hidden',
    style: 'name',
    cell: ({ agentId, host }) => (
      <EntityLink table="agents" id={agentId}>
        {host}
      </EntityLink>
    ),
  },
  {
    heading: 'Address',
    cardSlot: 'hidden',
    style: 'low-priority',
    cell: ({ address }) => address !== '' && <code>{address}</code>,
  },
  { heading: 'Since', cardSlot: 'right', style: 'num', cell: ({ since }) => <Age at={since} /> },
];
const VERSION: GridColumn<InstanceRow> = {
  heading: 'Version',
  cardSlot: 'hidden',
  cell: ({ isOld }) => (isOld ? 'old' : 'new'),
};

interface VersionsProps {
  readonly payload: AppPayload;
  readonly row: AppRow;
  readonly cluster: string;
}

function Versions({ payload, row, cluster }: VersionsProps) {
  return (
    <ol className="versions">
      {payload.versions.map((version, index) => {
        const { at, by, change, diff, message, number } = version;
        return (
          <li key={version.version}>
            <div className="actions">
              <h2>
                v{number}
                {index === 0 && ' (current)'}
              </h2>
              <span className="muted">
                <Age at={at} /> ago{by !== '' && ` by ${by}`}
              </span>
              {message !== change && message}
              {index > 0 && <RollbackButton row={row} payload={payload} cluster={cluster} version={version} />}
            </div>
            {diff.length === 0 ? (
              <p>{change}</p>
            ) : (
              <details open={index === 0}>
                <summary>{change}</summary>
                <DiffView label={`Changes in v${number}`} lines={diff} />
              </details>
            )}
          </li>
        );
      })}
    </ol>
  );
}
