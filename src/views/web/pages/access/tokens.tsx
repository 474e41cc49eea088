/** List page for tokens. An administrator sees all of them, and any other account its own. */
import { useState } from 'react';
import { sh } from '../../../../base/text/shell-word.js';
import type { IssuedToken, TokenRow } from '../../access-protocol.js';
import { ConfirmButton, DialogButton } from '../../components/confirm-button.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { Age } from '../../live/age.js';
import { sendRequest, useClusterName } from '../../live/hooks.js';
import { useSession } from '../../shell/account.js';
import { Page } from '../../shell/page.js';
import type { GridColumn } from '../../table/columns.js';
import { AccessTable, actionsColumn, useAccessList } from './access-list.js';
import { type ChangeDialogProps, SelectField, TextField } from './form-fields.js';
import { TokenDialog, useShownOnce } from './shown-once.js';
import { flagWords } from './words.js';

/** The empty value leaves the lifetime to the masters. */
const LIFETIMES = [
  ['24hrs', '24 hours'],
  ['7days', '7 days'],
  ['30days', '30 days'],
  ['', '90 days'],
  ['365days', '1 year'],
  ['never', 'No expiry'],
] as const;

const COLUMNS: readonly GridColumn<TokenRow>[] = [
  { heading: 'For', cardSlot: 'title', style: 'name', cell: ({ purpose }) => purpose },
  { heading: 'ID', cardSlot: 'status', cell: ({ key }) => <code>{key}</code> },
  { heading: 'Expires', cardSlot: 'left', label: 'expires', cell: ({ expires }) => expires },
  { heading: 'Uses left', cardSlot: 'detail', label: 'uses left', cell: ({ usesLeft }) => usesLeft },
  { heading: 'Created by', cardSlot: 'hidden', style: 'name', cell: ({ createdBy }) => createdBy },
  { heading: 'Created', cardSlot: 'hidden', style: 'num', cell: ({ createdAt }) => <Age at={createdAt} /> },
];

export default function Tokens() {
  const list = useAccessList('listTokens');
  const cluster = useClusterName();
  const isAdmin = useSession()?.level === 'admin';
  const buttons = actionsColumn<TokenRow>(({ isSession, key, purpose }) => (
    <ConfirmButton
      name="Revoke…"
      title={`Revoke token ${key} on ${cluster}?`}
      permission="own"
      command={sh`mesoctl token delete ${key}`}
      action="Revoke the token"
      onConfirm={() => sendRequest({ ask: 'revokeToken', id: key }).finally(list.refresh)}
    >
      <p>
        The token for {purpose} stops working immediately.
        {isSession && ' Its browser is signed out, which may be this one.'}
      </p>
    </ConfirmButton>
  ));
  const add = (
    <DialogButton name="New token…" permission="own">
      {(onClose) => <NewTokenDialog onChange={list.refresh} onClose={onClose} />}
    </DialogButton>
  );
  return (
    <Page
      title="Tokens"
      lead={`${isAdmin ? 'The tokens of all accounts and of joining machines.' : 'The tokens of your account.'} A token lets a command or a CI job sign in, and is shown only when it is created.`}
      actions={list.value ? add : undefined}
      command="mesoctl token list"
    >
      <AccessTable nouns="tokens" list={list} columns={[...COLUMNS, buttons]} placeholder="Filter by account or ID">
        Create one to use the mesoctl command with this cluster.
      </AccessTable>
    </Page>
  );
}

function NewTokenDialog({ onChange, onClose }: ChangeDialogProps) {
  const cluster = useClusterName();
  const session = useSession();
  const [account, setAccount] = useState('');
  const [lifetime, setLifetime] = useState('');
  const { onFormClose, setResult, shown } = useShownOnce<IssuedToken>(onClose);
  if (shown !== undefined) return <TokenDialog title={`New token for ${shown.user}`} token={shown} onClose={onClose} />;
  const [user, ttl] = [account.trim() || undefined, lifetime || undefined];
  const submit = async () => {
    const token = await sendRequest({ ask: 'createToken', user, ttl }).finally(onChange);
    setResult(token);
    return `Created a token for ${token.user}.`;
  };
  return (
    <ConfirmDialog
      title={`New token on ${cluster}`}
      permission="own"
      command={sh`mesoctl token ${['create', ...flagWords('--user', user), ...flagWords('--ttl', ttl)]}`}
      action="Create the token"
      isNonDestructive
      onConfirm={submit}
      onClose={onFormClose}
    >
      <p>A token has all the rights of its account.</p>
      <div className="fields access-fields">
        {session?.level === 'admin' && (
          <TextField
            label="Account"
            hint="An existing account. For CI, first create one with only the rights that it needs, under Accounts or Teams."
            placeholder={session.user ?? ''}
            value={account}
            onText={setAccount}
          />
        )}
        <SelectField<string> label="Valid for" value={lifetime} options={LIFETIMES} onSelect={setLifetime} />
      </div>
    </ConfirmDialog>
  );
}
