/** Buttons that open a confirmation dialog before making a change. */
import { type ComponentProps, type ReactNode, useState } from 'react';
import { type RequiredPermission, usePermissionDeniedReason } from '../shell/account.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { useLinkedDialog } from './dialog-link.js';

interface ConfirmButtonProps extends Omit<ComponentProps<typeof ConfirmDialog>, 'onClose'> {
  /** The button's label, with an ellipsis to indicate that a dialog follows: `Kill…` */
  readonly name: string;
  readonly dialogId?: DialogButtonProps['dialogId'];
}

export function ConfirmButton({ name, dialogId, ...dialogProps }: ConfirmButtonProps) {
  return (
    <DialogButton name={name} dialogId={dialogId} permission={dialogProps.permission}>
      {(onClose) => <ConfirmDialog {...dialogProps} onClose={onClose} />}
    </DialogButton>
  );
}

interface DialogButtonProps {
  readonly name: string;
  /** The name by which a link opens the dialog (`dialog-link.ts`). */
  readonly dialogId?: string | undefined;
  readonly permission?: RequiredPermission | undefined;
  /** Renders the dialog. It is mounted only while open, so its form state resets when it closes. */
  readonly children: (onClose: () => void) => ReactNode;
}

export function DialogButton({ name, dialogId, permission, children }: DialogButtonProps) {
  const [isOpen, setOpen] = useState(false);
  useLinkedDialog(dialogId === undefined ? [] : [dialogId], () => setOpen(true));
  const deniedReason = usePermissionDeniedReason(permission);
  return (
    <>
      <button
        type="button"
        className="btn"
        disabled={deniedReason !== ''}
        title={deniedReason}
        onClick={() => setOpen(true)}
      >
        {name}
      </button>
      {isOpen && children(() => setOpen(false))}
    </>
  );
}
