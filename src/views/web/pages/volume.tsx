import { Page } from '../shell/page.js';

export default function Volume() {
  return (
    <Page title="Volume" command="mesoctl volume list">
      {null}
    </Page>
  );
}
