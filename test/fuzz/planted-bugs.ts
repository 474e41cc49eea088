/** One bug for each target, which its seeds do not show and the fuzzer must find. */
import type { SourceChange } from '../harness/planted.js';
import type { TargetName } from './fuzz-target.js';

export const PLANTED_BUGS: Readonly<Record<TargetName, SourceChange & { readonly summary: string }>> = {
  protobuf: {
    summary: 'a double may extend past the end of its message',
    file: 'wire/protobuf/protobuf-reader.ts',
    from: 'if (bytes > this.end - from)',
    to: 'if (bytes > this.#buffer.length - from)',
  },
  json: {
    summary: 'a number may have leading zeros',
    file: 'wire/json/json-parse.ts',
    from: String.raw`(?:0|[1-9]\d*)`,
    to: String.raw`\d+`,
  },
  recordio: {
    summary: 'a colon counts as a digit',
    file: 'wire/recordio.ts',
    from: 'digit > 9',
    to: 'digit > 10',
  },
  http: {
    summary: 'a header may be repeated',
    file: 'http/fast-path/simple-head.ts',
    from: 'name === undefined || name in headers',
    to: 'name === undefined',
  },
  tar: {
    summary: 'the kernel follows symbolic links',
    file: 'runtime/archive/directory-stack.ts',
    from: ' | constants.O_NOFOLLOW',
    to: '',
  },
  zip: {
    summary: 'a path may start with ".."',
    file: 'runtime/archive/entry-path.ts',
    from: "components.includes('..')",
    to: "components.includes('..', 1)",
  },
  der: {
    summary: 'a length of 128 is encoded in the short form',
    file: 'security/certificates/der.ts',
    from: 'content.length < 0x80',
    to: 'content.length <= 0x80',
  },
};
