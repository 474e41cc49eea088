import { Page } from '../../shell/page.js';

export default function Teams() {
  return (
    <Page title="Teams" command="mesoctl user list">
      {null}
    </Page>
  );
}
