/**
 * Dialogs that transfer leadership and add or remove masters. Slow changes show progress; the leader validates each.
 */

import { useState } from 'react';
import { sh } from '../../../../base/text/shell-word.js';
import { ConfirmButton } from '../../components/confirm-button.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest } from '../../live/hooks.js';
import type { MasterRow } from '../../protocol.js';

interface MemberActionsProps {
  readonly master: MasterRow;
  /** Number of masters in the cluster. */
  readonly count: number;
  readonly cluster: string;
}

export function MemberActions({ master, count, cluster }: MemberActionsProps) {
  const [openDialog, setOpenDialog] = useState<'lead' | 'remove'>();
  const { name, isLeader, role, severity } = master;
  const onClose = () => setOpenDialog(undefined);
  const canLead = !isLeader && role === 'voter' && severity === 'normal';
  return (
    <span className="actions">
      {canLead && (
        <button type="button" className="btn plain" onClick={() => setOpenDialog('lead')}>
          Make {name} leader…
        </button>
      )}
      {count > 1 && (
        <button type="button" className="btn plain" onClick={() => setOpenDialog('remove')}>
          Remove {name}…
        </button>
      )}
      {openDialog === 'lead' && (
        <ConfirmDialog
          permission="admin"
          title={`Transfer leadership of ${cluster} to ${name}?`}
          command={sh`mesoctl master transfer ${name}`}
          action={'Transfer leadership'}
          isNonDestructive
          onConfirm={async () => {
            await sendRequest({ ask: 'mesoctl', call: { type: 'TRANSFER_LEADERSHIP', transfer_leadership: { name } } });
            return `${name} is now the leader`;
          }}
          onClose={onClose}
        >
          <p>Running tasks are not affected. Frameworks and agents reconnect to {name} automatically.</p>
        </ConfirmDialog>
      )}
      {openDialog === 'remove' && (
        <ConfirmDialog
          permission="admin"
          title={`Remove ${name} from ${cluster}?`}
          typed={name}
          command={sh`mesoctl master remove ${name}`}
          action={`Remove ${name}`}
          onConfirm={async () => {
            await sendRequest({ ask: 'mesoctl', call: { type: 'REMOVE_MEMBER', remove_member: { name } } });
            return `removed ${name}: stop it, and delete its work directory`;
          }}
          onClose={onClose}
        >
          <p>
            The master stops voting and cannot rejoin with its current work directory.
            {isLeader && ' It is the leader, so another master is elected first.'}
          </p>
        </ConfirmDialog>
      )}
    </span>
  );
}

interface AddMasterProps {
  readonly cluster: string;
  /** Raft address (HOST:PORT) of an existing master, for the new master's `--join` flag. */
  readonly contact: string;
}

export function AddMasterButton({ cluster, contact }: AddMasterProps) {
  const [name, setName] = useState('');
  const [address, setAddress] = useState('');
  const add = async () => {
    const add_member = { name: name.trim(), raft_address: address.trim() };
    await sendRequest({ ask: 'mesoctl', call: { type: 'ADD_MEMBER', add_member } });
    return `added ${name.trim()} as a voter`;
  };
  return (
    <ConfirmButton
      permission="admin"
      name="Add a master…"
      title={`Add a master to ${cluster}`}
      command={sh`mesoctl master add ${`${name.trim() || 'NAME'}=${address.trim() || 'HOST:PORT'}`}`}
      action="Add the master"
      isNonDestructive
      onConfirm={add}
    >
      <div className="fields">
        <label>
          Name
          <input value={name} required placeholder="m4" onChange={(event) => setName(event.target.value)} />
        </label>
        <label>
          Raft address (--raft-port)
          <input
            value={address}
            required
            placeholder="10.0.0.4:5060"
            onChange={(event) => setAddress(event.target.value)}
          />
        </label>
      </div>
      <p>
        Then start the new master on its host within one minute:{' '}
        <code className="copy">{sh`mesoctl master start --name ${name.trim() || 'NAME'} --join ${contact}`}</code>
      </p>
    </ConfirmButton>
  );
}
