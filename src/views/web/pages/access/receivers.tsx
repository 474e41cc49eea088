import { Page } from '../../shell/page.js';

export default function Receivers() {
  return (
    <Page title="Notifications" command="mesoctl notify list">
      {null}
    </Page>
  );
}
