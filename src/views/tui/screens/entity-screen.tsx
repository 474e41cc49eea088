/** The detail screen of an agent, a framework, a role or an offer. */
import type { ReactNode } from 'react';
import { formatCount } from '../../../base/text/format.js';
import type { Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { agentDetails } from '../../fields/details/agent.js';
import type { Details } from '../../fields/details/details.js';
import { frameworkDetails } from '../../fields/details/framework.js';
import { offerDetails } from '../../fields/details/offer.js';
import { roleDetails } from '../../fields/details/role.js';
import type { RoleRow, RowByTable, TableName } from '../../fields/rows.js';
import { fairnessBar } from '../../text/bars.js';
import { detailItems, FieldSummary, Headline, sectionRows } from '../components/details.js';
import { Paragraph, Stack } from '../components/layout.js';
import { DetailScreen, NEXT_PAGE_HINT, usePage } from '../components/screen.js';
import { useTop } from '../hooks/use-top.js';
import { agentActionMenu } from '../overlays/agent-dialog.js';
import { confirmTeardown } from '../overlays/confirmations.js';
import { ListView } from '../tables/list-view.js';
import { eventItems, MissingEntityPage, type PageProps, ScrollPage, SummaryAbove, useEntity } from './detail-pages.js';
import { useEntityList } from './list-screen.js';
import { AGENT_ACTIONS_HELP, AGENT_ACTIONS_HINT, entityName, TABLE_SPECS } from './table-specs.js';

type EntityTable = Exclude<TableName, 'tasks'>;

const PAGES: Readonly<Record<EntityTable, readonly string[]>> = {
  agents: ['Details', 'Tasks', 'Offers', 'Events', 'Info'],
  frameworks: ['Details', 'Tasks', 'Offers', 'Events', 'Info'],
  roles: ['Details', 'Tasks', 'Events', 'Info'],
  offers: ['Details', 'Events'],
};

/** The field by which tasks and offers refer to an entity. */
const SCOPE_FIELDS = { agents: 'agent_id', frameworks: 'framework_id', roles: 'role' };
const LIST_HINT_KEYS = ['/', 's', 'Enter', 'e', 'x'];

export function EntityScreen({ table, rowKey }: { readonly table: EntityTable; readonly rowKey: string }) {
  const top = useTop();
  const page = usePage(PAGES[table]);
  const { row, isGone, found, refresh, screen: base } = useEntity(table, rowKey);
  // On the Offers page, `a` sorts the list.
  const agent = row && 'agent' in row && !isGone && page !== 'Offers' ? row : undefined;
  const actionHints = agent && top.changesDisabledReason() === undefined ? [AGENT_ACTIONS_HINT] : [];
  const screen: PageProps = {
    ...base,
    path: [table, entityName(table, rowKey, row)],
    pages: PAGES[table],
    keys: {
      r: refresh,
      t: () => ({ kind: 'page', page: 'Tasks' }),
      ...(row && 'framework' in row && { x: () => confirmTeardown(row, isGone, top) }),
      ...(agent && { a: () => agentActionMenu(agent, top) }),
    },
    hints: [...actionHints, { key: 'y', label: 'copy command' }],
    help: agent ? [AGENT_ACTIONS_HELP] : [],
  };
  if (row === undefined) return <MissingEntityPage {...screen} />;
  if (page === 'Events') return <ScrollPage key={page} {...screen} items={eventItems(top.model.events, rowKey)} />;
  const details = describe(row, found?.match);
  if (page === 'Info' || table === 'offers')
    return <ScrollPage key={page} {...screen} items={detailItems(details, top.now, isGone)} />;

  const resources = details.sections.find(({ title }) => title === 'Resources');
  const summary = page === 'Details' && (
    <Stack marginBottom={1}>
      <Headline details={details} isGone={isGone} />
      {'role' in row && <FairnessBar role={row.role} />}
      <FieldSummary fields={details.fields} />
      {resources && sectionRows(resources, top.now)}
    </Stack>
  );
  const related = page === 'Offers' ? 'offers' : 'tasks';
  return (
    <RelatedListPage
      key={related}
      {...screen}
      table={related}
      scope={`${SCOPE_FIELDS[table]}=="${rowKey}"`}
      summary={summary}
    />
  );
}

interface RelatedListProps extends PageProps {
  readonly table: 'tasks' | 'offers';
  readonly scope: string;
  readonly summary: ReactNode;
}

function RelatedListPage({ table, scope, summary, ...screen }: RelatedListProps) {
  const { list, isLoading, screen: listScreen } = useEntityList(table, scope);
  // Below a summary, `w`, `i` and `y` refer to the entity instead of the selected row.
  const target = summary || list.selected === undefined ? screen : listScreen;
  return (
    <DetailScreen
      {...screen}
      keys={{ ...screen.keys, ...listScreen.keys }}
      hints={[
        NEXT_PAGE_HINT,
        ...screen.hints.filter((hint) => hint === AGENT_ACTIONS_HINT),
        ...listScreen.hints.filter(({ key }) => LIST_HINT_KEYS.includes(key)),
      ]}
      help={[...screen.help, ...listScreen.help]}
      status={screen.status ?? listScreen.status}
      subject={target.subject}
      command={target.command}
    >
      <SummaryAbove summary={summary}>
        <ListView
          list={list}
          title={`${TABLE_SPECS[table].title} ${formatCount(list.rows.view.size)}`}
          empty={isLoading ? 'Loading.' : 'None.'}
        />
      </SummaryAbove>
    </DetailScreen>
  );
}

function FairnessBar({ role }: Pick<RoleRow, 'role'>) {
  const { columns, theme } = useTop();
  const shares = { actual: role.dominant_share ?? 0, fair: role.fair_share ?? 0 };
  return <Paragraph>{fairnessBar({ ...shares, cells: Math.min(40, columns - 6), unicode: theme.unicode })}</Paragraph>;
}

function describe(row: RowByTable[EntityTable], match: Response_Match | undefined): Details {
  if ('agent' in row) return agentDetails(row, match);
  if ('framework' in row) return frameworkDetails(row, match);
  return 'role' in row ? roleDetails(row) : offerDetails(row);
}
