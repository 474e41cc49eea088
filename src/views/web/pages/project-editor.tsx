/** The page that creates or edits a project. A release starts only after its plan has been shown. */
import { useState } from 'react';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { formatRequestError, useRequest } from '../live/hooks.js';
import type { StoredProject } from '../projects-protocol.js';
import type { PageProps } from '../routes.js';
import { usePermissionDeniedReason } from '../shell/account.js';
import { Page } from '../shell/page.js';
import { detailPath, Link } from '../shell/router.js';
import { DeployForm } from './project/deploy-form.js';

export default function ProjectEditor({ params: { project: name } }: PageProps) {
  const deniedReason = usePermissionDeniedReason();
  // Discarding the changes mounts the form again, which loads the current definition.
  const [generation, setGeneration] = useState(0);
  const reset = () => setGeneration(generation + 1);
  const key = `${name} ${generation}`;
  const form =
    name === undefined ? (
      <DeployForm key={key} stored={undefined} onReset={reset} />
    ) : (
      <EditForm key={key} name={name} onReset={reset} />
    );
  const crumbs = (
    <>
      <Link to="/projects">Projects</Link>
      {name !== undefined && (
        <>
          {' '}
          / <Link to={detailPath('projects', name)}>{name}</Link>
        </>
      )}
    </>
  );
  return (
    <Page
      title={name === undefined ? 'New project' : `Edit ${name}`}
      crumbs={crumbs}
      command="mesoctl project deploy -f FILE --dry-run"
    >
      {deniedReason === '' ? form : <EmptyState title={deniedReason} />}
    </Page>
  );
}

function EditForm({ name, onReset }: { readonly name: string; readonly onReset: () => void }) {
  // The definition is loaded once, so that a reconnect neither replaces nor closes the form.
  const [stored, setStored] = useState<StoredProject>();
  const loaded = useRequest(stored === undefined ? { ask: 'projectDefinition', project: name } : undefined);
  if (stored !== undefined) return <DeployForm stored={stored} onReset={onReset} />;
  if (loaded.state === 'success') setStored(loaded.value);
  if (loaded.state !== 'error') return <LoadingSkeleton lines={12} />;
  return (
    <EmptyState title="Cannot load the definition" severity="unknown">
      {formatRequestError(loaded.error)}
    </EmptyState>
  );
}
