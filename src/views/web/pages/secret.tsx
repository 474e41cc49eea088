/** Detail page of a secret: its roles, its versions, and the apps and jobs that use it. */
import { sh } from '../../../base/text/shell-word.js';
import { DialogButton } from '../components/confirm-button.js';
import { DetailPanels, DetailText } from '../components/details.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { useSubscription } from '../live/hooks.js';
import type { PageProps } from '../routes.js';
import { ForOperators } from '../shell/account.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { DeleteSecretDialog, RollBackSecretDialog, SetSecretDialog } from './secrets/secret-dialogs.js';

export default function Secret({ params: { secret: name = '' } }: PageProps) {
  const payload = useSubscription({ part: 'secret', name });
  if (payload === undefined) return <LoadingSkeleton lines={8} />;
  const { error, secret } = payload;
  const actions = secret && (
    <ForOperators>
      <DialogButton name="Change…">{(onClose) => <SetSecretDialog secret={secret} onClose={onClose} />}</DialogButton>
      {secret.restorable.length > 0 && (
        <DialogButton name="Roll back…">
          {(onClose) => <RollBackSecretDialog secret={secret} onClose={onClose} />}
        </DialogButton>
      )}
      <DialogButton name="Delete…" permission="operate">
        {(onClose) => <DeleteSecretDialog secret={secret} onClose={onClose} />}
      </DialogButton>
    </ForOperators>
  );
  return (
    <Page
      title={name}
      severity={secret?.details.severity ?? 'normal'}
      lead={
        secret && (
          <>
            The current value is <DetailText value={secret.details.status} />.
          </>
        )
      }
      crumbs={<Link to="/secrets">Secrets</Link>}
      actions={actions}
      command={sh`mesoctl secret show ${name}`}
    >
      {error !== '' && (
        <EmptyState title="Cannot read the secret" severity="unknown">
          {error}
        </EmptyState>
      )}
      {error === '' && secret === null && (
        <EmptyState title="No such secret">It does not exist, or belongs to roles that you cannot view.</EmptyState>
      )}
      {secret?.usedBy === null && (
        <EmptyState title="Cannot query the built-in scheduler" severity="unknown">
          Apps and jobs may use this secret, and a new version may restart them.
        </EmptyState>
      )}
      {secret && <DetailPanels details={secret.details} />}
    </Page>
  );
}
