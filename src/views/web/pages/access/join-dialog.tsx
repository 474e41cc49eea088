/** Shows the command that joins a machine. In a secured cluster, it first creates a join token. */
import { useState } from 'react';
import { sh } from '../../../../base/text/shell-word.js';
import type { AccessResponses, JoinCommand } from '../../access-protocol.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { formatRequestError, sendRequest, useClusterName, useRequest } from '../../live/hooks.js';
import { useSession } from '../../shell/account.js';
import { manualUrl } from '../../shell/guide-link.js';
import { SelectField } from './form-fields.js';
import { Copyable, ResultDialog, useShownOnce } from './shown-once.js';
import { flagWords } from './words.js';

const LIFETIMES = [
  ['1hrs', '1 hour'],
  ['', '24 hours'],
  ['7days', '7 days'],
] as const;
const USES = [
  ['', 'Any number'],
  ['1', 'One'],
] as const;
const LOOPBACK = /^(localhost|127\.[\d.]+|\[::1\]):/;

export default function JoinDialog({ onClose }: { readonly onClose: () => void }) {
  const title = `Add a machine to ${useClusterName()}`;
  const isSignedIn = useSession() !== undefined;
  const plain = useRequest({ ask: 'plainJoinCommand' });
  const [ttl, setTtl] = useState('');
  const [uses, setUses] = useState('');
  const { onFormClose, setResult, shown } = useShownOnce<AccessResponses['createJoinToken']>(onClose);
  if (shown !== undefined)
    return (
      <ResultDialog title={title} onClose={onClose}>
        <Instructions {...shown} />
        <p>
          <b>The command contains a token, which is shown only once.</b> {shown.validity}
        </p>
      </ResultDialog>
    );
  if (plain.state === 'pending') return null;
  // A secured cluster admits an anonymous browser only with `--security optional`, where an agent needs no token either.
  if (plain.state === 'error' || !plain.value.isSecured || !isSignedIn)
    return (
      <ResultDialog title={title} onClose={onClose}>
        {plain.state === 'error' ? (
          <p role="alert">{formatRequestError(plain.error)}</p>
        ) : (
          <Instructions {...plain.value} />
        )}
      </ResultDialog>
    );
  const flags = [...flagWords('--ttl', ttl || undefined), ...flagWords('--uses', uses || undefined)];
  const submit = async () => {
    setResult(await sendRequest({ ask: 'createJoinToken', ttl: ttl || undefined, uses: Number(uses) || undefined }));
    return 'Created a join token.';
  };
  return (
    <ConfirmDialog
      title={title}
      permission="admin"
      command={sh`mesoctl token create ${['--join', 'agent', ...flags]}`}
      action="Create the join command"
      isNonDestructive
      onConfirm={submit}
      onClose={onFormClose}
    >
      <p>A machine joins with a token. This creates one, and shows the command to run on the machine.</p>
      <div className="fields access-fields">
        <div className="field-row">
          <SelectField<string> label="Valid for" value={ttl} options={LIFETIMES} onSelect={setTtl} />
          <SelectField<string> label="Machines" value={uses} options={USES} onSelect={setUses} />
        </div>
      </div>
    </ConfirmDialog>
  );
}

function Instructions({ command, master }: JoinCommand) {
  return (
    <>
      <p>
        <a className="text-link" href={manualUrl('start/install')} target="_blank" rel="noreferrer">
          Install mesoctl
        </a>{' '}
        on the new machine, and run this command there as root. The machine then appears under Agents.
      </p>
      <Copyable text={command} name="Copy command" />
      {LOOPBACK.test(master) && (
        <p>
          The master advertises the loopback address {master}, which only its own machine can reach. For another
          machine, start the master with <code>--ip</code> and an address in your network.
        </p>
      )}
    </>
  );
}
