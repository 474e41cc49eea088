/** An error with an explicit exit status, such as that of a task, instead of the default for its error code. */
import { MesoError, type MesoErrorCode, type MesoErrorOptions } from '../../../base/error.js';

export class CommandFailure extends MesoError {
  constructor(
    code: MesoErrorCode,
    message: string,
    readonly exitStatus: number,
    options: MesoErrorOptions = {},
  ) {
    super(code, message, options);
  }
}
