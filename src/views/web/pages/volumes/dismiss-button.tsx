/** The button that dismisses the problem of a volume with the only record of some writes. */
import { sh } from '../../../../base/text/shell-word.js';
import { ConfirmButton } from '../../components/confirm-button.js';
import { sendRequest } from '../../live/hooks.js';
import type { VolumeListRow } from '../../volumes-protocol.js';

export function DismissButton({ volume: { host, key, reference } }: { readonly volume: VolumeListRow }) {
  return (
    <ConfirmButton
      name="Dismiss…"
      dialogId="dismiss"
      permission="operate"
      title={`Dismiss the writes that only ${reference} has?`}
      command={sh`mesoctl volume dismiss ${reference}`}
      action="Dismiss"
      onConfirm={() => sendRequest({ ask: 'dismissVolume', key })}
    >
      <p>
        The problem ends, and the data stays on {host}. To save those writes instead, run{' '}
        <code>{sh`mesoctl volume export ${reference} FILE`}</code>
      </p>
    </ConfirmButton>
  );
}
