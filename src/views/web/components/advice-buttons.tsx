/** Buttons that follow advice. Each is a link to the object's own page, which opens its usual dialog for a change. */
import './advice-buttons.css';
import type { ReactNode } from 'react';
import { type AdviceAction, isAdviceView } from '../../fields/health/advice-actions.js';
import { useSubscription } from '../live/hooks.js';
import { usePermissionDeniedReason } from '../shell/account.js';
import { detailPath, Link } from '../shell/router.js';
import { dialogPath } from './dialog-link.js';

const LABELS: Readonly<Record<AdviceAction['action'], (name: string) => string>> = {
  rollback: (name) => `Roll back ${name}…`,
  restart: (name) => `Restart ${name}…`,
  promote: (name) => `Promote ${name}…`,
  resume: (name) => `Resume the deployment of ${name}…`,
  abort: (name) => `Abort the deployment of ${name}…`,
  start: (name) => `Start ${name}…`,
  run: (name) => `Run ${name} now…`,
  retry: (name) => `Retry ${name}…`,
  backup: () => 'Back up now…',
  dismiss: () => 'Dismiss…',
  drain: (name) => `Drain ${name}…`,
  deactivate: (name) => `Deactivate ${name}…`,
  reactivate: (name) => `Reactivate ${name}…`,
  logs: () => 'Open the logs',
  history: () => 'Open the history',
  edit: () => 'Edit the definition',
};

interface AdviceButtonsProps {
  readonly actions: readonly AdviceAction[];
  /** Further links, which follow the buttons. */
  readonly children?: ReactNode;
}

export function AdviceButtons({ actions, children }: AdviceButtonsProps) {
  return (
    <div className="advice-actions">
      {actions.map((one) => (
        <AdviceButton key={`${one.table} ${one.action} ${one.name}`} {...one} />
      ))}
      {children}
    </div>
  );
}

function AdviceButton({ action, name, table }: AdviceAction) {
  const isAgent = table === 'agents';
  const isDenied = usePermissionDeniedReason(isAgent ? 'machines' : table === 'volumes' ? 'operate' : 'deploy') !== '';
  const agentId = useAgentId(isAgent && !isDenied ? name : undefined);
  const key = isAgent ? agentId : table === 'jobs' ? name.replaceAll('/', '.') : name;
  if (key === undefined || (isDenied && action !== 'logs' && action !== 'history')) return null;
  return (
    <Link className="btn" to={pathOf(detailPath(table, key), { action, table })}>
      {LABELS[action](name)}
    </Link>
  );
}

function pathOf(page: string, { action, table }: Omit<AdviceAction, 'name'>): string {
  // A backup is a run of the backup job.
  if (!isAdviceView(action)) return dialogPath(page, action === 'backup' ? 'run' : action);
  if (action === 'edit') return `${page}/edit`;
  return `${page}?tab=${action === 'history' && table === 'apps' ? 'versions' : action}`;
}

/** Returns the ID of the agent with this hostname. Undefined if no agent or more than one agent has that name. */
function useAgentId(host: string | undefined): string | undefined {
  const agents = useSubscription(
    host === undefined
      ? undefined
      : {
          part: 'table',
          table: 'agents',
          filter: `host=="${host}"`,
          from: 0,
          count: 1,
          columns: ['host'],
          facts: ['hostname'],
        },
  );
  const [agent] = agents?.size === 1 ? agents.rows : [];
  // The filter also matches the name that a machine gives itself, which the advice does not mean.
  return agent?.facts.hostname === host || agent?.cells.host === host ? agent?.key : undefined;
}
