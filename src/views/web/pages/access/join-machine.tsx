/** The button that shows the command with which a new machine joins the cluster. */
import { sh } from '../../../../base/text/shell-word.js';
import { CopyButton } from '../../components/copy.js';

export function JoinMachineButton() {
  return <CopyButton className="btn" name="Add a machine…" text={sh`mesoctl agent join ${location.host}`} />;
}
