/** The button that shows the command with which a new machine joins the cluster. */
import { DialogButton } from '../../components/confirm-button.js';
import { useSession } from '../../shell/account.js';
import { loadOnDemand } from '../../shell/on-demand.js';

const JoinDialog = loadOnDemand(() => import('./join-dialog.js'), null);

export function JoinMachineButton() {
  // A session without a level has no account, and may belong to a cluster that needs no join token.
  const permission = useSession()?.level === undefined ? 'own' : 'admin';
  return (
    <DialogButton name="Add a machine…" permission={permission}>
      {(onClose) => <JoinDialog onClose={onClose} />}
    </DialogButton>
  );
}
