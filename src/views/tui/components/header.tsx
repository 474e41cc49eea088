/** The two header lines of every screen: cluster, leader and data freshness, then the tabs. */
import { Box, type TextProps } from 'ink';
import type { PropsWithChildren } from 'react';
import { formatAge, formatCount, formatTimeOfDay } from '../../../base/text/format.js';
import type { HeaderBarColor } from '../../../client/contexts/contexts.js';
import { problemCountText } from '../../fields/health/problems.js';
import { SCREENS, SERVICES_PAGES, screenIndex } from '../effects.js';
import { type Top, useTop } from '../hooks/use-top.js';
import { Label } from './label.js';
import { FitRow, Highlight, SplitRow, WIDE_MIN_COLUMNS } from './layout.js';

const MS_PER_SECOND = 1000;
/** Ages below this many seconds are shown with tenths. */
const TENTHS_BELOW_S = 10;
/** Width of the tab bar with all titles. Narrower terminals show only the title of the current screen. */
const TITLES_MIN_COLUMNS = SCREENS.reduce((sum, { title }) => sum + `1 ${title} `.length, 0);
const DARK_BARS: ReadonlySet<HeaderBarColor> = new Set(['red', 'blue', 'magenta']);

/** The header of a top-level screen: `prod  leader m2  term 14  up 12d      * live 0.4s  14:02:31`. */
export function ClusterHeader() {
  const { model, unixMs } = useTop();
  const isLive = model.connection.kind === 'live';
  return (
    <>
      <ContextBar>
        <SplitRow right={isLive ? <FreshnessAndClock /> : formatTimeOfDay(unixMs() / MS_PER_SECOND)}>
          {isLive ? <ClusterInfo /> : <ConnectionProgress />}
        </SplitRow>
      </ContextBar>
      <WithHelpHint>
        <ScreenTabs />
      </WithHelpHint>
    </>
  );
}

/** The header of a detail screen: `prod > shop > web.11d0      * live 0.2s  14:02:31`. The children are its tabs. */
export function DetailHeader({ path, children }: PropsWithChildren<{ readonly path: readonly string[] }>) {
  const top = useTop();
  return (
    <>
      <ContextBar>
        <SplitRow right={<FreshnessAndClock />}>
          <Label tone="accent">{[clusterName(top), ...path].join(' > ')}</Label>
        </SplitRow>
      </ContextBar>
      <WithHelpHint>{children}</WithHelpHint>
    </>
  );
}

/** The whole content of a terminal that is too small for a screen. */
export function OneLineSummary() {
  const top = useTop();
  const problems = top.model.problems(0);
  const count = problemCountText(problems);
  return (
    <ContextBar>
      <Label>
        <Freshness /> {clusterName(top)} {problems.total === 0 ? count : <Label tone="bad">! {count}</Label>}
        {`  tasks ${formatCount(top.model.totals.taskCount)}`}
      </Label>
    </ContextBar>
  );
}

/** The pages of a screen: `[Details]  Log  Events`. If they do not fit, the row starts with the current one. */
export function PageTabs({ pages, current }: { readonly pages: readonly string[]; readonly current: string }) {
  const { columns } = useTop();
  const index = pages.indexOf(current);
  const isCurrentVisible = `[${pages.slice(0, index + 1).join('  ')}]`.length <= columns;
  return (
    <FitRow flexBasis="auto">
      {pages.slice(isCurrentVisible ? 0 : index).map((page) => (
        <Label key={page} tone={page === current ? 'accent' : 'normal'}>
          {page === current ? `[${page}]` : page}
        </Label>
      ))}
    </FitRow>
  );
}

function ScreenTabs() {
  const { columns, state } = useTop();
  return (
    <Box columnGap={columns >= WIDE_MIN_COLUMNS ? 2 : 1}>
      {SCREENS.map(({ name, title }, index) =>
        index === screenIndex(state.tab) ? (
          <Label key={name} tone="accent">
            [{index + 1}]{SERVICES_PAGES.find((page) => page.name === state.tab)?.title ?? title}
          </Label>
        ) : (
          <Label key={name}>{columns >= TITLES_MIN_COLUMNS ? `${index + 1} ${title}` : index + 1}</Label>
        ),
      )}
    </Box>
  );
}

function WithHelpHint({ children }: PropsWithChildren) {
  return (
    <Box flexShrink={0}>
      <FitRow justifyContent="space-between">
        {children}
        <Label>? help</Label>
      </FitRow>
    </Box>
  );
}

/** Draws a line in the colour of the user's context, if it has one. */
function ContextBar({ children }: PropsWithChildren) {
  const { barColor, theme } = useTop();
  const style = barColor && (theme.colors === 'none' ? { inverse: true } : barStyle(barColor));
  return <Highlight style={style}>{children}</Highlight>;
}

function barStyle(backgroundColor: HeaderBarColor): TextProps {
  const isDark = DARK_BARS.has(backgroundColor);
  return { backgroundColor, color: isDark ? 'whiteBright' : 'black', bold: isDark };
}

function ClusterInfo() {
  const top = useTop();
  const { info, leader, term, visibility } = top.model.cluster;
  const isWide = top.columns >= WIDE_MIN_COLUMNS;
  return (
    <FitRow marginRight={1}>
      <Label tone="accent">{clusterName(top)}</Label>
      {/* The visibility comes first, because it qualifies all numbers on the screen. */}
      {visibility !== '' && <Label>{visibility}</Label>}
      <Label>leader {isWide ? leader : hostOnly(leader)}</Label>
      <Label>term {term}</Label>
      {info?.started_at !== undefined && <Label>up {formatAge(top.now - info.started_at)}</Label>}
      {isWide && info?.version !== undefined && <Label>version {info.version}</Label>}
    </FitRow>
  );
}

function FreshnessAndClock() {
  const { unixMs } = useTop();
  return (
    <Label>
      <PauseMark />
      <Freshness />
      {`  ${formatTimeOfDay(unixMs() / MS_PER_SECOND)}`}
    </Label>
  );
}

function PauseMark() {
  return useTop().state.isPaused && <Label tone="waiting">{'~ paused  '}</Label>;
}

function Freshness() {
  const { model, unixMs } = useTop();
  const { connection } = model;
  if (connection.kind === 'stale')
    return <Label tone="unknown">? stale {formatAge((unixMs() - connection.sinceUnixMs) / MS_PER_SECOND)}</Label>;
  if (connection.kind !== 'live') return <Label tone="waiting">~ {connection.kind}</Label>;
  const age = Math.max(0, (unixMs() - connection.lastEventUnixMs) / MS_PER_SECOND);
  return <Label tone="accent">* live {age < TENTHS_BELOW_S ? `${age.toFixed(1)}s` : formatAge(age)}</Label>;
}

function ConnectionProgress() {
  const top = useTop();
  const { connection } = top.model;
  if (connection.kind === 'connecting')
    return <Label tone="waiting">~ connecting to {top.masters ?? 'the masters'}</Label>;
  return (
    <Label>
      <Label tone="accent">{`${clusterName(top)}  `}</Label>
      <PauseMark />
      {connection.kind === 'syncing' && <Label tone="waiting">~ {syncText(top, connection)}</Label>}
      {connection.kind === 'stale' && (
        <Label tone="unknown">
          <Freshness />, {retryText(connection.retryAtUnixMs - top.unixMs())}
          {connection.reason !== '' && ` (${connection.reason})`}
        </Label>
      )}
    </Label>
  );
}

function retryText(inMs: number): string {
  return inMs <= 0 ? 'retrying now' : `retrying in ${formatAge(Math.ceil(inMs / MS_PER_SECOND))}`;
}

function syncText(
  { earlierLeader, model: { cluster } }: Top,
  { received, expected }: { readonly received: number; readonly expected: number },
): string {
  const count =
    expected === 0 ? '' : `  tasks ${formatCount(Math.min(received, expected))} of ${formatCount(expected)}`;
  if (earlierLeader === undefined || earlierLeader === cluster.leader) return `syncing${count}`;
  return `new leader ${hostOnly(cluster.leader)} (term ${cluster.term}), resyncing${count}`;
}

function clusterName({ model, masters }: Top): string {
  return model.cluster.name === '' ? (masters ?? 'mesoctl') : model.cluster.name;
}

/** Shortens `m2.example.com:5050` to `m2`. An IP address only loses its port. */
function hostOnly(leader: string): string {
  const host = leader.replace(/:\d+$/, '');
  return /^[\d.]+$|:/.test(host) ? host : (host.split('.')[0] ?? host);
}
