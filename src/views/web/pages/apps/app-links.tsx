/** Links to apps, jobs and the tasks of their instances. */

import type { ReactNode } from 'react';
import { workloadName } from '../../../../base/text/format.js';
import { entityPath } from '../../components/entity-link.js';
import type { DefinitionKind } from '../../definitions-protocol.js';
import { ForOperators } from '../../shell/account.js';
import { detailPath, Link } from '../../shell/router.js';

/** Links to an app's page. The URL omits the leading slash of `id` (`/shop/web`). */
export function AppLink({ id }: { readonly id: string }) {
  return <Link to={detailPath('apps', id.slice(1))}>{workloadName(id)}</Link>;
}

interface JobLinkProps {
  readonly id: string;
  readonly text?: string;
  readonly label?: string | undefined;
}

export function JobLink({ id, label, text = id }: JobLinkProps) {
  return <Link to={detailPath('jobs', id)}>{label ? `${label} (${workloadName(text)})` : workloadName(text)}</Link>;
}

/** Links to the task with row key `task`. Renders plain text if the key is empty. */
export function TaskLink({ task, children }: { readonly task: string; readonly children: ReactNode }) {
  return task === '' ? (
    <span className="id">{children}</span>
  ) : (
    <Link className="id" to={entityPath('tasks', task)}>
      {children}
    </Link>
  );
}

/** Links to a task's log and, if it is running, to its terminal. */
export function TaskLogAndShellLinks({ task, isLive }: { readonly task: string; readonly isLive: boolean }) {
  if (task === '') return null;
  const path = entityPath('tasks', task);
  return (
    <>
      <Link to={path}>Log</Link>
      {isLive && (
        <>
          {' · '}
          <Link to={`${path}?tab=terminal`}>Shell</Link>
        </>
      )}
    </>
  );
}

export function servicePath(kind: DefinitionKind, id: string): string {
  return detailPath(`${kind}s`, id.replace(/^\//, ''));
}

/** Links to the editor of an app or job, or of a new one if `id` is omitted. */
export function EditorLink({ kind, id }: { readonly kind: DefinitionKind; readonly id?: string }) {
  return (
    <ForOperators>
      <Link className="btn" to={id === undefined ? `/new-${kind}` : `${servicePath(kind, id)}/edit`}>
        {id === undefined ? `New ${kind}` : 'Edit'}
      </Link>
    </ForOperators>
  );
}
