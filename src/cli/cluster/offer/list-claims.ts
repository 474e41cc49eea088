/** Implements `offer claims` (docs/schemas/offer-claims.json). */
import { formatAmounts } from '../../../offers/resources/amount-text.js';
import { column } from '../../../views/fields/field.js';
import type { Severity } from '../../../views/fields/rows.js';
import { labelFramework } from '../../../wire/framework-names.js';
import type { ClaimStatus } from '../../../wire/gen/mesoctl-claims.js';
import { SERVICES_FRAMEWORK_NAME } from '../../../wire/validation/store-call.js';
import { isMarathon } from '../../shared/list/framework-column.js';
import { createListPrinter, type ServicesListFlags } from '../../shared/list/print-services-list.js';
import { amountsOf, keptResourcesToJson, printKeptResources } from '../../shared/output/kept-resources.js';
import { withinTimeout, withSession } from '../../shared/sessions/session.js';

type Row = ClaimStatus & {
  readonly severity: Severity;
  readonly frameworkLabel: string | undefined;
  readonly kept: readonly object[];
};

const MAX_LISTED_AGENTS = 3;

const COLUMNS = [
  column<Row>('role', 'text', ({ claim }) => claim.role, { priority: 1, width: 4, maxWidth: 24 }),
  column<Row>('framework', 'text', (row) => row.frameworkLabel, { priority: 5, width: 9, maxWidth: 24 }),
  column<Row>('name', 'text', ({ claim }) => claim.name, { priority: 1, width: 4, isFlexible: true }),
  column<Row>('priority', 'number', ({ claim }) => claim.priority, { priority: 8, width: 8 }),
  column<Row>('needs', 'text', ({ claim }) => `${claim.count} x ${formatAmounts(amountsOf(claim.resources))}`, {
    priority: 2,
    width: 5,
  }),
  column<Row>('state', 'text', stateText, { priority: 1, width: 7, isState: true }),
  column<Row>('agents', 'text', agentsText, { priority: 3, width: 6, maxWidth: 30 }),
  column<Row>('age', 'age', ({ since }) => since, { priority: 7, width: 3 }),
  column<Row>('expected', 'left', (row) => (row.state === 'HOLDING' ? row.expected_at : undefined), {
    priority: 6,
    width: 8,
  }),
  column<Row>('reason', 'text', ({ message }) => message, { priority: 4, width: 6, isProse: true }),
];

export function listClaims(flags: ServicesListFlags): Promise<void> {
  const empty = { text: 'No claims.', hint: 'Waiting runs are in: mesoctl job queue' };
  const print = createListPrinter<Row>(
    { columns: COLUMNS, nameOf: ({ claim }) => claim.role, recordOf: claimToJson, empty, explain: 'mesoctl why role' },
    flags,
  );
  return withSession(flags, async (session) => {
    const { claims = [], kept = [] } = await withinTimeout(session.timeoutMs, 'the list of claims', (signal) =>
      session.client.callExtension({ type: 'LIST_CLAIMS' }, { signal }),
    );
    const { matches = [] } = await withinTimeout(session.timeoutMs, 'the list of frameworks', (signal) =>
      session.client.find({ kind: 'FRAMEWORKS', reference: SERVICES_FRAMEWORK_NAME }, { signal }),
    );
    const hasMarathon = matches.some(({ framework }) => framework !== undefined && isMarathon(framework));
    const keptJson = keptResourcesToJson(kept);
    const rows = claims.map((status): Row => {
      const { claim, framework_name: name, state } = status;
      const frameworkLabel = hasMarathon ? labelFramework(claim.framework_id.value, name ?? '') : name;
      return { ...status, frameworkLabel, kept: keptJson, severity: state === 'READY' ? 'normal' : 'waiting' };
    });
    await print(rows, session);
    printKeptResources(kept, session.console);
  });
}

function agentsText({ agents = [] }: Row): string {
  const names = agents.slice(0, MAX_LISTED_AGENTS).map(({ hostname }) => hostname);
  return agents.length > names.length ? `${names.join(',')} +${agents.length - names.length}` : names.join(',') || '-';
}

/** A paused claim keeps its chosen agents, and so the state HOLDING, but it holds nothing. */
function stateText({ reason, state }: Row): string {
  return state === 'HOLDING' && reason === 'LONG_RUNNING' ? 'waiting' : state.toLowerCase();
}

function claimToJson({ agents = [], claim, ...status }: Row): object {
  const time = (seconds: number | undefined) => (seconds === undefined ? null : new Date(seconds * 1000).toISOString());
  return {
    role: claim.role,
    framework_id: claim.framework_id.value,
    framework: status.framework_name,
    name: claim.name ?? null,
    priority: claim.priority,
    count: claim.count,
    resources: Object.fromEntries(amountsOf(claim.resources)),
    together: claim.together === true,
    state: status.state,
    reason: status.reason ?? null,
    message: status.message,
    since: time(status.since),
    expected_at: time(status.expected_at),
    agents: agents.map(({ agent_id, hostname, pieces, shortfall }) => ({
      id: agent_id.value,
      hostname,
      pieces,
      shortfall: Object.fromEntries(amountsOf(shortfall)),
    })),
    kept_for_replacements: status.kept,
  };
}
