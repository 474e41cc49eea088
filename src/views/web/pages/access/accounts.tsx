/** List page for the accounts of a secured cluster. */
import { sh } from '../../../../base/text/shell-word.js';
import { USER_DELETION_EFFECTS } from '../../../fields/access/account-texts.js';
import type { AccountRow } from '../../access-protocol.js';
import { ConfirmButton, DialogButton } from '../../components/confirm-button.js';
import { Age } from '../../live/age.js';
import { sendRequest, useClusterName } from '../../live/hooks.js';
import { useSession } from '../../shell/account.js';
import { Page } from '../../shell/page.js';
import type { GridColumn } from '../../table/columns.js';
import { AccessTable, actionsColumn, useAccessList } from './access-list.js';
import { AccountDialog } from './account-dialog.js';
import { Effects } from './form-fields.js';

const COLUMNS: readonly GridColumn<AccountRow>[] = [
  { heading: 'Account', cardSlot: 'title', style: 'name', cell: ({ key }) => key },
  { heading: 'Level', cardSlot: 'status', cell: ({ level }) => level },
  { heading: 'Access', cardSlot: 'detail', style: 'name', cell: ({ scope }) => scope },
  {
    heading: 'Signs in with',
    cardSlot: 'left',
    cell: ({ hasPassword, isExternal }) => (isExternal ? 'single sign-on' : hasPassword ? 'password' : 'token only'),
  },
  { heading: 'Created', cardSlot: 'hidden', style: 'num', cell: ({ createdAt }) => <Age at={createdAt} /> },
];

export default function Accounts() {
  const list = useAccessList('listAccounts');
  const cluster = useClusterName();
  const ownName = useSession()?.user;
  const dialog = { teams: list.value?.teams ?? [], onChange: list.refresh };
  const buttons = actionsColumn<AccountRow>((account) => (
    <>
      {!account.isExternal && (
        <DialogButton name="Change…" permission="admin">
          {(onClose) => <AccountDialog {...dialog} account={account} onClose={onClose} />}
        </DialogButton>
      )}
      <ConfirmButton
        name="Delete…"
        title={`Delete account ${account.key} on ${cluster}?`}
        typed={account.key}
        permission="admin"
        command={sh`mesoctl user delete ${account.key}`}
        action="Delete the account"
        onConfirm={() => sendRequest({ ask: 'deleteAccount', name: account.key }).finally(list.refresh)}
      >
        <Effects
          items={[
            ...USER_DELETION_EFFECTS,
            ...(account.key === ownName ? ['this is your own account, so you are signed out'] : []),
          ]}
        />
      </ConfirmButton>
    </>
  ));
  const add = (
    <DialogButton name="Add a colleague…" permission="admin">
      {(onClose) => <AccountDialog {...dialog} onClose={onClose} />}
    </DialogButton>
  );
  return (
    <Page
      title="Accounts"
      lead="The people and programs that can sign in, and what each of them may do."
      actions={list.value ? add : undefined}
      command="mesoctl user list"
    >
      <AccessTable
        nouns="accounts"
        list={list}
        columns={[...COLUMNS, buttons]}
        placeholder="Filter by name, level or team"
      >
        Add an administrator first, so that you do not need a root shell on a master.
      </AccessTable>
    </Page>
  );
}
