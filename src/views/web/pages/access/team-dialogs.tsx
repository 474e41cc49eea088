/** The dialogs that create, change and delete a team. */
import { useState } from 'react';
import { sh } from '../../../../base/text/shell-word.js';
import { TEAM_DELETION_EFFECTS } from '../../../fields/access/account-texts.js';
import type { AmountTexts, TeamRow } from '../../access-protocol.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { formatRequestError, sendRequest, useClusterName, useRequest } from '../../live/hooks.js';
import { RequestError } from '../../live/master-connection.js';
import { type ChangeDialogProps, CheckField, Effects, TextField } from './form-fields.js';
import { ResultDialog } from './shown-once.js';
import { formatTeamCommand, type TeamForm, toTeamChanges } from './team-form.js';

const RESOURCES = ['cpus', 'mem', 'disk'];

/** Creates a team if `team` is undefined. */
export function TeamDialog({ team, onChange, onClose }: ChangeDialogProps & { readonly team?: TeamRow }) {
  const cluster = useClusterName();
  // Only the differences from this state are sent, so the dialog does not undo a concurrent change.
  const [before] = useState(team);
  const [form, setForm] = useState<TeamForm>({
    name: before?.key ?? '',
    operators: before?.operators.join(', ') ?? '',
    viewers: before?.viewers.join(', ') ?? '',
    domains: before?.domains.join(', ') ?? '',
    limit: before?.limit ?? {},
    guarantee: before?.guarantee ?? {},
    force: false,
  });
  const [wasRefused, setRefused] = useState(false);
  const edit = (changes: Partial<TeamForm>) => setForm({ ...form, ...changes });
  const command = formatTeamCommand(form, before);
  const submit = async () => {
    if (command === '') return 'Nothing was changed.';
    const changes = toTeamChanges(form, before);
    try {
      return await sendRequest(before ? { ask: 'changeTeam', ...changes } : { ask: 'createTeam', ...changes });
    } catch (error) {
      if (error instanceof RequestError && error.code === 'REFUSED') setRefused(true);
      throw error;
    } finally {
      onChange();
    }
  };
  return (
    <ConfirmDialog
      title={before ? `Change team ${before.key} on ${cluster}` : `New team on ${cluster}`}
      permission="admin"
      command={command || undefined}
      action={before ? 'Save the team' : 'Create the team'}
      isNonDestructive
      onConfirm={submit}
      onClose={onClose}
    >
      <div className="fields access-fields">
        {before === undefined && (
          <TextField label="Name" required value={form.name} onText={(name) => edit({ name })} />
        )}
        <div>
          <div className="field-row">
            <TextField label="Operators" value={form.operators} onText={(operators) => edit({ operators })} />
            <TextField label="Viewers" value={form.viewers} onText={(viewers) => edit({ viewers })} />
          </div>
          <span className="hint">
            Accounts or group:NAME, separated by commas. Missing accounts are created without a password. Set one under
            Accounts.
          </span>
        </div>
        <TextField
          label="Domains"
          hint="The team’s apps can have URLs in these domains and their subdomains."
          value={form.domains}
          onText={(domains) => edit({ domains })}
        />
        <Amounts legend="Limit" placeholder="No limit" amounts={form.limit} onEdit={(limit) => edit({ limit })} />
        <Amounts
          legend="Guarantee"
          placeholder="None"
          amounts={form.guarantee}
          onEdit={(guarantee) => edit({ guarantee })}
        />
        <p className="hint">
          Write sizes as 512M or 8G.{' '}
          {before && 'If the team has a file, change that too, or the next "team apply" undoes this change.'}
        </p>
        {wasRefused && (
          <CheckField isChecked={form.force} onCheck={(force) => edit({ force })}>
            Force it: accept workloads that violate the team, a quota that does not fit, and what a deleted team left
          </CheckField>
        )}
      </div>
    </ConfirmDialog>
  );
}

interface AmountsProps {
  readonly legend: string;
  readonly placeholder: string;
  readonly amounts: AmountTexts;
  readonly onEdit: (amounts: AmountTexts) => void;
}

function Amounts({ legend, placeholder, amounts, onEdit }: AmountsProps) {
  return (
    <fieldset>
      <legend>{legend}</legend>
      <div className="field-row amounts">
        {[...new Set([...RESOURCES, ...Object.keys(amounts)])].map((name) => (
          <TextField
            key={name}
            label={name}
            placeholder={placeholder}
            value={amounts[name] ?? ''}
            onText={(text) => onEdit({ ...amounts, [name]: text })}
          />
        ))}
      </div>
    </fieldset>
  );
}

export function DeleteTeamDialog({ name, onChange, onClose }: ChangeDialogProps & { readonly name: string }) {
  const cluster = useClusterName();
  const check = useRequest({ ask: 'checkTeamDeletion', name });
  if (check.state === 'error')
    return (
      <ResultDialog title={`Team ${name} cannot be deleted now`} onClose={onClose}>
        <p className="refusal">{formatRequestError(check.error)}</p>
      </ResultDialog>
    );
  return (
    <ConfirmDialog
      title={`Delete team ${name} on ${cluster}?`}
      typed={name}
      permission="admin"
      command={sh`mesoctl team delete ${name}`}
      action="Delete the team"
      onConfirm={() => sendRequest({ ask: 'deleteTeam', name }).finally(onChange)}
      onClose={onClose}
    >
      <p>
        {check.state === 'pending' ? 'Checking for workloads and volumes…' : 'The team has no workloads or volumes.'}
      </p>
      <Effects items={TEAM_DELETION_EFFECTS} />
    </ConfirmDialog>
  );
}
