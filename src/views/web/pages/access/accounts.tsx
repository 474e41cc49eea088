import { Page } from '../../shell/page.js';

export default function Accounts() {
  return (
    <Page title="Accounts" command="mesoctl user list">
      {null}
    </Page>
  );
}
