/** The columns of app and job tables, shared by the list page and the overview. */
import { formatCount, formatScalar } from '../../../../base/text/format.js';
import { appStatusLabel } from '../../../fields/services/headlines.js';
import type { AppRow, JobRow, QueueRow } from '../../../fields/services/service-rows.js';
import { CountOfTotal, FormattedSize } from '../../components/amount.js';
import { CapacityBar } from '../../components/capacity-bar.js';
import { capitalize, formatStateLabel, StatusLabel } from '../../components/state.js';
import { Age, TimeRemaining } from '../../live/age.js';
import type { GridColumn } from '../../table/columns.js';
import { AppLink, JobLink } from './app-links.js';

const USED_COLUMNS: readonly GridColumn<Pick<AppRow, 'used'>>[] = [
  { heading: 'CPU used', cardSlot: 'hidden', style: 'num low-priority', cell: ({ used }) => used?.cpus.toFixed(2) },
  {
    heading: 'Memory used',
    cardSlot: 'hidden',
    style: 'num low-priority',
    cell: ({ used }) => used && <FormattedSize mb={Math.ceil(used.workingSetMb ?? used.memMb)} />,
  },
];

export const APP_COLUMNS: readonly GridColumn<AppRow>[] = [
  { heading: 'App', cardSlot: 'title', style: 'name', cell: ({ key }) => <AppLink id={key} /> },
  {
    heading: 'Health',
    cardSlot: 'status',
    cell: (row) => <StatusLabel severity={row.severity}>{capitalize(appStatusLabel(row))}</StatusLabel>,
  },
  { heading: 'Note', isHeadingHidden: true, cardSlot: 'detail', style: 'flex half', cell: ({ note }) => note },
  {
    heading: 'Ready',
    cardSlot: 'left',
    style: 'num',
    label: 'ready',
    cell: ({ ready, wanted }) => <CountOfTotal part={ready} whole={wanted} />,
  },
  {
    heading: 'Chart',
    isHeadingHidden: true,
    cardSlot: 'hidden',
    style: 'bar',
    cell: ({ ready, wanted }) =>
      ready < wanted && (
        <CapacityBar
          size="thin"
          total={wanted}
          allocated={ready}
          label={`${formatCount(ready)} of ${formatCount(wanted)} ready`}
        />
      ),
  },
  { heading: 'CPU each', cardSlot: 'hidden', style: 'num low-priority', cell: ({ cpus }) => formatScalar(cpus) },
  {
    heading: 'Memory each',
    cardSlot: 'hidden',
    style: 'num low-priority',
    cell: ({ memMb }) => <FormattedSize mb={memMb} />,
  },
  ...USED_COLUMNS,
  { heading: 'Changed', cardSlot: 'right', style: 'num', cell: ({ changedAt }) => <Age at={changedAt} /> },
];

export const JOB_COLUMNS: readonly GridColumn<JobRow>[] = [
  { heading: 'Job', cardSlot: 'title', style: 'name', cell: ({ key, label }) => <JobLink id={key} label={label} /> },
  {
    heading: 'Last run',
    cardSlot: 'status',
    cell: ({ last, severity }) =>
      last === null ? (
        <span className="muted">No runs</span>
      ) : (
        <StatusLabel severity={severity}>{formatStateLabel(last.state)}</StatusLabel>
      ),
  },
  { heading: 'Note', isHeadingHidden: true, cardSlot: 'detail', style: 'flex', cell: ({ last }) => last?.note },
  {
    heading: 'Age',
    cardSlot: 'left',
    style: 'num',
    label: 'last run',
    cell: ({ last }) =>
      last && (
        <>
          <Age at={last.at} /> ago
        </>
      ),
  },
  {
    heading: 'Next in',
    cardSlot: 'right',
    style: 'num',
    label: 'next in',
    cell: ({ nextAt }) => <TimeRemaining at={nextAt} />,
  },
  {
    heading: 'Schedule',
    cardSlot: 'hidden',
    style: 'low-priority',
    cell: ({ schedule }) => schedule !== '' && <code>{schedule}</code>,
  },
  { heading: 'Owner', cardSlot: 'hidden', style: 'low-priority', cell: ({ owner }) => owner },
  ...USED_COLUMNS,
];

export const QUEUE_COLUMNS: readonly GridColumn<QueueRow>[] = [
  { heading: 'Run', cardSlot: 'title', cell: ({ job, label, name }) => <JobLink id={job} text={name} label={label} /> },
  { heading: 'Role', cardSlot: 'hidden', cell: ({ role }) => role },
  {
    heading: 'Position',
    cardSlot: 'status',
    cell: ({ position, severity }) =>
      severity === 'bad' ? <StatusLabel severity="bad">Cannot start</StatusLabel> : position,
  },
  { heading: 'By', cardSlot: 'hidden', cell: ({ account }) => account },
  {
    heading: 'Usage',
    cardSlot: 'hidden',
    style: 'num',
    cell: ({ usagePercent }) => usagePercent !== null && `${usagePercent}%`,
  },
  { heading: 'Priority', cardSlot: 'left', style: 'num', label: 'priority', cell: ({ priority }) => priority },
  { heading: 'Needs', cardSlot: 'hidden', cell: ({ needs }) => needs },
  { heading: 'Waited', cardSlot: 'right', style: 'num', label: 'waited', cell: ({ since }) => <Age at={since} /> },
  { heading: 'Starts in', cardSlot: 'hidden', style: 'num', cell: ({ startsBy }) => <TimeRemaining at={startsBy} /> },
  { heading: 'Reason', cardSlot: 'detail', style: 'name', cell: ({ note }) => note },
];
