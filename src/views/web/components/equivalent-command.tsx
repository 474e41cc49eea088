/** Shows the CLI command that does the same as a dialog or form, with a copy button. */
import { CopyButton } from './copy.js';

export function EquivalentCommand({ command }: { readonly command: string }) {
  return (
    <div className="equivalent-command">
      <span className="sr-only">Equivalent command: </span>
      <code>{command}</code>
      <CopyButton text={command} />
    </div>
  );
}
