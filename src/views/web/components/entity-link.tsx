/** Link to an entity's detail page. Renders plain text if that kind of entity has no page. */
import type { ReactNode } from 'react';
import type { TableName } from '../protocol.js';
import { detailPath, hasPage, Link } from '../shell/router.js';

interface EntityLinkProps {
  readonly table: TableName;
  /** The entity's row key. */
  readonly id: string;
  readonly className?: string;
  readonly title?: string;
  readonly children: ReactNode;
}

export function EntityLink({ table, id, children, ...rest }: EntityLinkProps) {
  const path = entityPath(table, id);
  if (id === '' || !hasPage(path)) return <span {...rest}>{children}</span>;
  return (
    <Link to={path} {...rest}>
      {children}
    </Link>
  );
}

/** Returns the path of an entity's page. Task keys are split at the first slash, as task IDs may contain slashes. */
export function entityPath(table: TableName, key: string): string {
  if (table !== 'tasks') return detailPath(table, key);
  const slash = key.indexOf('/');
  return detailPath(table, key.slice(0, slash), key.slice(slash + 1));
}
