import { Page } from '../shell/page.js';

export default function ProjectEditor() {
  return (
    <Page title="New project" command="mesoctl project deploy">
      {null}
    </Page>
  );
}
