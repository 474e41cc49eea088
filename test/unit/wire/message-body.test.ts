import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import * as mesos from '../../../src/wire/gen/mesos.js';
import { decodeMessage, encodeMessage } from '../../../src/wire/message-body.js';

describe('a message body', () => {
  it.each(['json', 'protobuf'] as const)('round-trips in %s', (format) => {
    const message = { value: 'grüße' };
    expect(decodeMessage(format, mesos.TaskID, Buffer.from(encodeMessage(format, mesos.TaskID, message)))).toEqual(
      message,
    );
  });

  it('may begin with a byte-order mark when it is JSON', () => {
    expect(decodeMessage('json', mesos.TaskID, Buffer.from('\uFEFF{"value":"a"}'))).toEqual({ value: 'a' });
  });

  it('is refused when its JSON is not UTF-8', () => {
    const value = decodeMessage('json', mesos.TaskID, Buffer.from('{"value":"\xff"}', 'latin1'));
    expect(isRejection(value) && value.message).toContain('not valid UTF-8');
    const utf16 = decodeMessage('json', mesos.TaskID, Buffer.from('\uFEFF{"value":"a"}', 'utf16le'));
    expect(isRejection(utf16) && utf16.message).toContain('UTF-16');
  });
});
