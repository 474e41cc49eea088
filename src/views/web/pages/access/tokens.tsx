import { Page } from '../../shell/page.js';

export default function Tokens() {
  return (
    <Page title="Tokens" command="mesoctl token list">
      {null}
    </Page>
  );
}
