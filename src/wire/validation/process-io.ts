/**
 * Validates ATTACH_CONTAINER_INPUT messages: stdin data, window sizes and heartbeats. See docs/protocol.md#agent-calls.
 */
import { type Rejection, reject } from '../../base/rejection.js';
import type * as agent from '../gen/agent.js';
import { missingFieldError } from './call-shape.js';

/** `path` is the message's field path, for error messages. */
export function validateProcessIo(io: agent.ProcessIO, path: string): Rejection | undefined {
  switch (io.type) {
    case undefined:
      return missingFieldError(`${path}.type`);
    case 'UNKNOWN':
      return reject('invalid', `'${path}.type' must not be UNKNOWN`);
    case 'DATA':
      return io.data === undefined ? missingFieldError(`${path}.data`) : validateData(io.data, `${path}.data`);
    case 'CONTROL':
      return io.control === undefined
        ? missingFieldError(`${path}.control`)
        : validateControl(io.control, `${path}.control`);
  }
}

function validateData(data: agent.ProcessIO_Data, path: string): Rejection | undefined {
  if (data.type === undefined) return missingFieldError(`${path}.type`);
  if (data.type !== 'STDIN') return reject('invalid', `Expecting '${path}.type' to be STDIN`);
  return data.data === undefined ? missingFieldError(`${path}.data`) : undefined;
}

function validateControl(control: agent.ProcessIO_Control, path: string): Rejection | undefined {
  switch (control.type) {
    case undefined:
      return missingFieldError(`${path}.type`);
    case 'UNKNOWN':
      return reject('invalid', `'${path}.type' must not be UNKNOWN`);
    case 'TTY_INFO':
      if (control.tty_info === undefined) return missingFieldError(`${path}.tty_info`);
      return control.tty_info.window_size === undefined ? missingFieldError(`${path}.tty_info.window_size`) : undefined;
    case 'HEARTBEAT':
      return control.heartbeat === undefined ? missingFieldError(`${path}.heartbeat`) : undefined;
  }
}
