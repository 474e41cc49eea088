/** The parts of a project's page: its URLs, its status and its logs. */
import type { DetailRow, DetailSection } from '../../../fields/details/details.js';
import type { ProjectDetail, ProjectUrl } from '../../../fields/services/service-rows.js';
import { DetailPanel, DetailPanels, DetailText } from '../../components/details.js';
import { useLastLines } from '../../components/last-lines.js';
import { Panel, PropertyList } from '../../components/panel.js';
import { SegmentedControl } from '../../components/segmented-control.js';
import { StatusLabel } from '../../components/state.js';
import { buildPathWithQuery, detailPath, Link, useQueryParam } from '../../shell/router.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';
import { AppLogs } from '../apps/app-activity.js';
import './project.css';

export function ProjectUrls({ urls }: { readonly urls: readonly ProjectUrl[] }) {
  if (urls.length === 0) return null;
  const problems = new Set(urls.map(({ problem }) => problem).filter((problem) => problem !== ''));
  return (
    <section className="project-urls" aria-label="URLs">
      <ul>
        {urls.map(({ service, url }) => (
          <li key={`${service} ${url}`}>
            <DetailText value={url.includes('*') ? url : { text: url, link: { url } }} />{' '}
            <span className="muted">{service}</span>
          </li>
        ))}
      </ul>
      {[...problems].map((problem) => (
        <p key={problem}>
          <StatusLabel severity="waiting">{problem}</StatusLabel>
        </p>
      ))}
    </section>
  );
}

/** The end of the failed task's log, and a link to the logs of its service. */
export function CauseLogs({ project: { cause, row } }: { readonly project: ProjectDetail }) {
  const lastLines = useLastLines(cause.task);
  return (
    <div className="cause-logs">
      {lastLines && <PropertyList items={[['Last lines', lastLines]]} />}
      <Link className="btn" to={logsPath(row.key, cause.service)}>
        Open the logs
      </Link>
    </div>
  );
}

function logsPath(project: string, service: string): string {
  return buildPathWithQuery(detailPath('projects', project), { tab: 'logs', service });
}

export function ProjectStatus({ project }: { readonly project: ProjectDetail }) {
  const { details, restoredRelease } = project;
  const { sections } = details;
  // Next to a release that was rolled back, "Rollback to" would seem to name the release that was restored.
  const fields = details.fields.map((field) =>
    field.label === 'Rollback to' && restoredRelease !== undefined
      ? { ...field, label: 'Running', value: `Release ${restoredRelease}` }
      : field,
  );
  const main = sections.filter(({ title }) => title !== 'Routes' && title !== 'Volumes');
  return (
    <div className="cols">
      <div className="w7">
        {main.map((section) =>
          section.title === 'Services' && section.kind === 'table' ? (
            <ServicesPanel key={section.title} project={project} section={section} />
          ) : (
            <DetailPanel key={section.title} section={section} />
          ),
        )}
      </div>
      <div className="w5">
        <DetailPanels details={{ fields, sections: sections.filter(({ title }) => title === 'Volumes') }} />
      </div>
    </div>
  );
}

interface ServicesPanelProps {
  readonly project: ProjectDetail;
  readonly section: Extract<DetailSection, { readonly kind: 'table' }>;
}

function ServicesPanel({ project: { row, services }, section: { columns, rows, title } }: ServicesPanelProps) {
  if (rows.length === 0) return null;
  const serviceOf = (one: DetailRow) => services[rows.indexOf(one)] ?? '';
  const grid = columns.map(
    ({ heading }, index): GridColumn<DetailRow> => ({
      heading: heading === 'Verdict' ? 'Status' : heading,
      ...(index === 0
        ? { cardSlot: 'title' }
        : { cardSlot: 'detail', label: heading === 'Verdict' ? 'status' : heading.toLowerCase() }),
      style: heading === 'Image' ? 'name' : '',
      cell: ({ cells }) => <DetailText value={cells[index] ?? ''} />,
    }),
  );
  const logs: GridColumn<DetailRow> = {
    heading: 'Logs',
    isHeadingHidden: true,
    cardSlot: 'status',
    cell: (one) => (
      <Link to={logsPath(row.key, serviceOf(one))} className="service-logs" aria-label={`Logs of ${serviceOf(one)}`}>
        Logs
      </Link>
    ),
  };
  return (
    <Panel title={title}>
      <Grid className="detail-table" caption={title} columns={[...grid, logs]} rows={rows} keyOf={serviceOf} />
    </Panel>
  );
}

export function ProjectLogs({ project }: { readonly project: ProjectDetail }) {
  const { logTasks, row } = project;
  // A rollback may have removed the service whose task failed.
  const services = [...new Set([...project.services, ...logTasks.map(({ service }) => service)])].filter(Boolean);
  const [chosen, setChosen] = useQueryParam('service');
  const service = services.includes(chosen) ? chosen : '';
  const tasks = logTasks.filter((task) => service === '' || task.service === service);
  return (
    <>
      {services.length > 1 && (
        <div className="filters">
          <SegmentedControl label="Service" names={['', ...services]} chosen={service} onChoose={setChosen}>
            {(name) => name || 'All services'}
          </SegmentedControl>
        </div>
      )}
      {service !== '' && tasks.length === 0 ? (
        <p className="hint">No task of {service} is followed here. For its tasks and runs, open it under Status.</p>
      ) : (
        <AppLogs key={service} app={row.key} tasks={tasks} />
      )}
    </>
  );
}
