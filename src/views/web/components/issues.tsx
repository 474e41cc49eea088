/** List of current problems, most severe first, each with its age, an expandable explanation and a link. */
import { type ReactNode, useState } from 'react';
import { isServicesTable, type Problem, type TableName } from '../../fields/rows.js';
import { Age } from '../live/age.js';
import { useRequest } from '../live/hooks.js';
import { detailPath, hasPage, Link } from '../shell/router.js';
import { entityPath } from './entity-link.js';
import { SeverityGlyph } from './state.js';

const NOUNS = {
  agents: 'agent',
  frameworks: 'framework',
  tasks: 'task',
  offers: 'offer',
  roles: 'role',
  projects: 'project',
  apps: 'app',
  jobs: 'job',
  masters: 'masters',
} as const;

interface IssuesProps {
  readonly problems: readonly Problem[];
  /** Footer content, such as a button that shows more problems. */
  readonly children?: ReactNode;
}

export function ProblemListView({ problems, children }: IssuesProps) {
  return (
    <ul className="issues">
      {problems.map((problem) => (
        <Issue key={`${problem.table} ${problem.key} ${problem.since}`} problem={problem} />
      ))}
      {children !== undefined && children !== false && <li className="rest">{children}</li>}
    </ul>
  );
}

function Issue({ problem }: { readonly problem: Problem }) {
  const { details = [], isVolume, severity, text, since, table, key } = problem;
  const [isOpen, setOpen] = useState(false);
  const target = key === '' ? table : NOUNS[table];
  const path = pathOfProblem(problem);
  return (
    <li className="issue">
      <SeverityGlyph severity={severity} />
      <div>
        <strong>{text}</strong>
        {isOpen &&
          (isVolume || isServicesTable(table) || table === 'masters' ? (
            <Lines lines={details} />
          ) : (
            <Reason table={table} id={key} />
          ))}
      </div>
      <Age at={since} />
      <div className="actions">
        <button type="button" className="btn plain" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          Why?
        </button>
        {hasPage(path) && (
          <Link className="btn plain" to={path}>
            Open {isVolume ? 'volumes' : target}
          </Link>
        )}
      </div>
    </li>
  );
}

function pathOfProblem({ isVolume, key, table }: Problem): string {
  if (isVolume) return '/volumes';
  if (table === 'masters') return '/masters';
  if (table === 'apps') return key === '' ? '/apps' : detailPath(table, key.slice(1));
  return isServicesTable(table) ? detailPath(table, key) : entityPath(table, key);
}

function Reason({ table, id }: { readonly table: TableName; readonly id: string }) {
  const response = useRequest({ ask: 'explain', table, key: id });
  if (response.state === 'pending') return <p className="muted">Loading…</p>;
  if (response.state === 'error') return <p className="muted">{response.error.message}</p>;
  return <Lines lines={response.value} />;
}

function Lines({ lines }: { readonly lines: readonly string[] }) {
  return lines.map((line) => (
    <p className="muted" key={line}>
      {line.trim()}
    </p>
  ));
}
