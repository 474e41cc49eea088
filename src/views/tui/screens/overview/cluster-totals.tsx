/** The cluster-wide numbers of the overview: resource allocation, counts and rates. */
import { Box } from 'ink';
import type { PropsWithChildren } from 'react';
import { formatAge, formatAgeSince, formatCount, formatPercent, formatRate } from '../../../../base/text/format.js';
import { hasNonZeroAmount, RESOURCE_KINDS } from '../../../fields/amounts.js';
import type { ClusterTotals } from '../../../model/cluster-model.js';
import { describeUnusable } from '../../../plain/unusable-resources.js';
import { allocationBar, sparkline } from '../../../text/bars.js';
import { type Count, Counts } from '../../components/counts.js';
import { Label } from '../../components/label.js';
import { Cell, Fill, FitRow, Stack, WIDE_MIN_COLUMNS } from '../../components/layout.js';
import { useSize } from '../../hooks/use-size.js';
import { useTop } from '../../hooks/use-top.js';
import { agentStateCounts, taskStateCounts } from '../table-specs.js';
import type { Overview } from './use-overview.js';

/** The parts that add up to the total, with those of `describeUnusable`. `others` belongs to frameworks that the user may not see. */
const PARTS = ['allocated', 'offered', 'others', 'usable'] as const;
const HISTORY_CELLS = 12;
const LAUNCH_HISTORY_CELLS = 8;
/** Five minutes, as a number of history points. */
const FIVE_MINUTES = 60;
/** A narrower bar would be unreadable and is omitted. */
const MIN_BAR_CELLS = 8;

export function ResourceTable(data: Overview) {
  const unusable = describeUnusable(data.totals);
  return (
    <Stack>
      <ResourceColumns {...data} />
      {unusable.length > 0 && <Label>{unusable.join('; ')}</Label>}
    </Stack>
  );
}

function ResourceColumns(data: Overview) {
  const { columns, theme } = useTop();
  const { history, isRestricted, totals } = data;
  const kinds = resourceKinds(totals);
  return (
    <Box flexShrink={0} columnGap={2}>
      <Stack marginTop={1}>
        {kinds.map(({ heading }) => (
          <Label key={heading}>{heading}</Label>
        ))}
      </Stack>
      {PARTS.filter((part) => isRestricted || part !== 'others').map((part) => (
        <Stack key={part} alignItems="flex-end">
          <Label>{part === 'usable' ? 'FREE' : part.toUpperCase()}</Label>
          {kinds.map(({ name, format }) => (
            <Box key={name}>
              <Label>{format(totals[part][name])}</Label>
              <Cell width={5} align="right">
                {formatPercent(totals[part][name], totals.total[name])}
              </Cell>
            </Box>
          ))}
        </Stack>
      ))}
      <Stack alignItems="flex-end">
        <Label>TOTAL</Label>
        {kinds.map(({ name, format }) => (
          <Label key={name}>{format(totals.total[name])}</Label>
        ))}
      </Stack>
      <AllocationBars {...data} />
      {columns >= WIDE_MIN_COLUMNS && (
        <Stack width={HISTORY_CELLS}>
          <Label>last 10 min</Label>
          {kinds.map(({ name }) => (
            <Label key={name} tone="accent">
              {sparkline(history[name], { cells: HISTORY_CELLS, unicode: theme.unicode, top: 1 })}
            </Label>
          ))}
        </Stack>
      )}
    </Box>
  );
}

function AllocationBars({ isRestricted, totals }: Overview) {
  const { unicode } = useTop().theme;
  const { ref, width } = useSize();
  const held = hasNonZeroAmount(totals.held) ? `${unicode ? '▓' : '+'} held  ` : '';
  const others = isRestricted ? `${unicode ? '░' : '-'} others  ` : '';
  const legend = unicode ? `█ alloc  ▒ offered  ${held}${others}· free` : `# alloc  = offered  ${held}${others}. free`;
  const bars = resourceKinds(totals).map(({ name }) => {
    const share = (part: (typeof PARTS)[number] | 'held') =>
      totals.total[name] <= 0 ? 0 : totals[part][name] / totals.total[name];
    const shares = {
      allocated: share('allocated'),
      offered: share('offered'),
      held: share('held'),
      others: share('others'),
    };
    return (
      <Label key={name} tone="accent">
        {allocationBar({ ...shares, cells: width, unicode })}
      </Label>
    );
  });
  return (
    <Fill ref={ref} marginX={1}>
      <Box height={1}>{width >= legend.length && <Label>{legend}</Label>}</Box>
      {width >= MIN_BAR_CELLS && bars}
    </Fill>
  );
}

export function Activity(data: Overview) {
  const { unicode } = useTop().theme;
  const { history, totals } = data;
  const { seconds, finished, failed, lost } = history.last5Minutes;
  return (
    <Stack>
      <ActivityRow label="AGENTS" count={totals.agentCount}>
        <Counts counts={agentStateCounts(totals)} />
      </ActivityRow>
      <ActivityRow label="TASKS" count={totals.taskCount}>
        <Counts counts={taskStateCounts(totals, ['TASK_RUNNING', 'TASK_STAGING', 'TASK_KILLING'])} />
      </ActivityRow>
      <ActivityRow label={`LAST ${formatAge(seconds)}`}>
        <FitRow>
          <Label>finished {formatCount(finished)}</Label>
          <Label tone={failed > 0 ? 'bad' : 'normal'}>failed {formatCount(failed)}</Label>
          <Label tone={lost > 0 ? 'bad' : 'normal'}>lost {formatCount(lost)}</Label>
          <Label>launches/s {formatRate(history.now.launchesPerSecond)}</Label>
          <Label tone="accent">
            {sparkline(history.launchesPerSecond.slice(-FIVE_MINUTES), { cells: LAUNCH_HISTORY_CELLS, unicode })}
          </Label>
        </FitRow>
      </ActivityRow>
      {data.hasOtherFrameworks && (
        <ActivityRow label="OFFERS" count={totals.offerCount}>
          <Counts counts={offerCounts(data)} />
        </ActivityRow>
      )}
    </Stack>
  );
}

function ActivityRow({
  label,
  count,
  children,
}: PropsWithChildren<{ readonly label: string; readonly count?: number }>) {
  return (
    <Box columnGap={2}>
      <Box width={14} flexShrink={0} justifyContent="space-between">
        <Label>{label}</Label>
        {count !== undefined && <Label>{formatCount(count)}</Label>}
      </Box>
      {children}
    </Box>
  );
}

/** The totals for narrow terminals, with one `key: value` pair per line. */
export function CompactTotals(data: Overview) {
  const { history, isRestricted, totals } = data;
  const { seconds, finished, failed } = history.last5Minutes;
  return (
    <Stack>
      {resourceKinds(totals).map(({ name, heading, format }) => {
        const percent = (part: (typeof PARTS)[number]) => formatPercent(totals[part][name], totals.total[name]);
        return (
          <Label key={name}>
            {heading.toLowerCase()}: {percent('allocated')} alloc, {percent('offered')} offered
            {isRestricted && `, ${percent('others')} others`} of {format(totals.total[name])}
          </Label>
        );
      })}
      <Counts counts={[{ text: `agents: ${formatCount(totals.agentCount)}` }, ...agentStateCounts(totals)]} />
      <Counts
        counts={[{ text: `tasks: ${formatCount(totals.taskCount)}` }, ...taskStateCounts(totals, ['TASK_RUNNING'])]}
      />
      {data.hasOtherFrameworks && (
        <Counts counts={[{ text: `offers: ${formatCount(totals.offerCount)}` }, ...offerCounts(data)]} />
      )}
      <Label>
        last {formatAge(seconds)}: finished {formatCount(finished)}, failed {formatCount(failed)}
      </Label>
      <Label>launches/s: {formatRate(history.now.launchesPerSecond)}</Label>
    </Stack>
  );
}

function offerCounts({ history, now, totals: { oldestOffer } }: Overview): readonly Count[] {
  const { accepted, declined } = history.last5Minutes;
  const answered = accepted + declined;
  return [
    oldestOffer && `oldest ${formatAgeSince(oldestOffer.madeAt, now)} (${oldestOffer.frameworkName})`,
    `sent/s ${formatRate(history.now.offersPerSecond)}`,
    answered > 0 && `accepted ${formatPercent(accepted, answered)}`,
    answered > 0 && `declined ${formatPercent(declined, answered)}`,
  ].flatMap((text) => (text ? [{ text }] : []));
}

/** GPUs are omitted if the cluster has none. */
function resourceKinds(totals: ClusterTotals) {
  return RESOURCE_KINDS.filter(({ name }) => name !== 'gpus' || totals.total.gpus > 0);
}
