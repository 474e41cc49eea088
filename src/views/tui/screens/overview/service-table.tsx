/** The projects, apps, deployments, jobs and routes at the top of the overview. */
import { Box } from 'ink';
import { formatAge, formatCount, subjectName } from '../../../../base/text/format.js';
import type { Severity, ViewLink } from '../../../fields/rows.js';
import { appStatusLabel } from '../../../fields/services/headlines.js';
import type { JobRow, ServicesOverview } from '../../../fields/services/service-rows.js';
import { trafficText } from '../../../fields/services/traffic.js';
import { displayWidth } from '../../../text/width.js';
import { Label } from '../../components/label.js';
import { Cell, FitRow, SelectableRow, Stack } from '../../components/layout.js';
import { useTop } from '../../hooks/use-top.js';
import type { Overview } from './use-overview.js';

/** Lines of the terminal that the frame, the problem line, this table's heading and the cluster totals need. */
const RESERVED_LINES = 17;
const MIN_ITEMS = 4;

interface ServiceItem extends ViewLink {
  readonly id: string;
  readonly name: string;
  readonly kind: 'project' | 'app' | 'deploy' | 'job' | 'route';
  readonly severity: Severity;
  readonly state: string;
  readonly note: string;
}

/** Returns the rows for a terminal of `terminalRows` lines. Every kind gets a row, and problems get the next ones. */
export function serviceItems({ services, now }: Overview, terminalRows: number): readonly ServiceItem[] {
  if (services === undefined) return [];
  const { apps, deployments, jobs, projects, routes } = services;
  const item = (
    kind: ServiceItem['kind'],
    key: string,
    state: string,
    note: string,
    severity: Severity,
  ): ServiceItem => ({
    id: `${kind} ${key}`,
    table: kind === 'job' || kind === 'project' ? `${kind}s` : 'apps',
    kind,
    key,
    name: subjectName(kind, key),
    state,
    note,
    severity,
  });
  const groups = [
    projects.rows.map((row) =>
      item('project', row.key, `${row.ready}/${row.wanted} ${row.state}`, row.note, row.severity),
    ),
    apps.rows.map((app) =>
      item(
        'app',
        app.key,
        `${app.ready}/${app.wanted} ${appStatusLabel(app)}`,
        app.note || trafficText(app.traffic),
        app.severity,
      ),
    ),
    deployments.rows.map(({ key, done, wanted, text }) =>
      item('deploy', key, `${done}/${wanted} done`, text, 'normal'),
    ),
    jobs.rows.map((job) => item('job', job.key, job.last?.state ?? 'no runs', jobNote(job, now), job.severity)),
    routes.rows.map(({ key, app, ready }) => ({
      ...item('route', app, `${ready} ready`, key, ready === 0 ? 'waiting' : 'normal'),
      id: `route ${key}`,
    })),
  ];
  const ranked = groups.flatMap((group) =>
    group.map((row, index) => ({ row, rank: row.severity === 'normal' ? index : Math.min(index, 0.5) })),
  );
  const limit = Math.max(MIN_ITEMS, Math.min(terminalRows - RESERVED_LINES, terminalRows / 2));
  const chosen = ranked.toSorted((a, b) => a.rank - b.rank).slice(0, limit);
  return ranked.filter((entry) => chosen.includes(entry)).map(({ row }) => row);
}

function jobNote({ isSuspended, last, nextAt, severity }: JobRow, now: number): string {
  const unscheduled = isSuspended ? 'suspended' : 'on demand';
  const next = nextAt === null ? unscheduled : `next run in ${formatAge(nextAt - now)}`;
  return severity !== 'normal' && last?.note ? `${last.note}; ${next}` : next;
}

interface ServiceTableProps {
  readonly services: ServicesOverview;
  readonly items: readonly ServiceItem[];
  readonly selectedId: string | undefined;
}

export function ServiceTable({ services, items, selectedId }: ServiceTableProps) {
  const { apps, deployments, jobs, projects, routes } = services;
  const { columns } = useTop();
  const widthOf = (field: 'kind' | 'name' | 'state') =>
    Math.min(
      Math.floor(columns * (field === 'state' ? 0.4 : 1 / 3)),
      Math.max(...items.map((item) => displayWidth(item[field]))),
    );
  return (
    <Stack>
      <Box>
        <FitRow columnGap={3}>
          {projects.total > 0 && <Label>PROJECTS {formatCount(projects.total)}</Label>}
          {apps.total > 0 && <Label>{`APPS ${formatCount(apps.complete)} of ${formatCount(apps.total)} ready`}</Label>}
          {deployments.total > 0 && <Label>DEPLOYMENTS {formatCount(deployments.total)}</Label>}
          {jobs.total > 0 && <Label>JOBS {formatCount(jobs.total)}</Label>}
          {routes.total > 0 && <Label>ROUTES {formatCount(routes.total)}</Label>}
        </FitRow>
      </Box>
      {items.map(({ id, kind, name, severity, state, note }) => (
        <SelectableRow key={id} isSelected={id === selectedId} severity={severity}>
          <Cell width={widthOf('kind')} tone="secondary">
            {kind}
          </Cell>
          <Cell width={widthOf('name')} wrap="truncate-middle">
            {name}
          </Cell>
          <Cell width={widthOf('state')} tone={severity}>
            {state}
          </Cell>
          <Cell>{note}</Cell>
        </SelectableRow>
      ))}
    </Stack>
  );
}
