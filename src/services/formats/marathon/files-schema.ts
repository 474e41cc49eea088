/** Schema of `files` in apps, pods and jobs. Marathon's clients never send this key, so requests are checked as strictly as definition files. Pure. */
import { z } from 'zod';
import type { FileSpec } from '../../spec/common-spec.js';
import { mapSchema, nonEmptyText, strictSchemaFactory, text } from '../../spec/schemas/schema.js';
import { defaultModeOf } from '../../spec/secrets/file-map.js';

const INVALID_MODE = 'must be octal permission bits from "0000" to "0777" with the leading zero, such as "0440"';

/**
 * A mode is text, so that a definition file supplies the digits as written: YAML 1.1 reads 0440 as 288, and YAML 1.2 as 440.
 * The leading zero is required, because 420 could also be 0644 in decimal.
 */
const mode = z
  .string(INVALID_MODE)
  .regex(/^0o?[0-7]{3}$/, INVALID_MODE)
  .transform((written) => written.replace('o', ''));

const file = strictSchemaFactory
  .fields({
    // Commands replace this key with `content` before they parse a definition. The server never reads a path.
    from: text
      .refine(() => false, 'only "mesoctl app deploy" reads local files: send the data as "content"')
      .optional(),
    content: text.optional(),
    encoding: z.enum(['base64']).optional(),
    secret: nonEmptyText.optional(),
    mode: mode.optional(),
    directory: z.literal(true).optional(),
  })
  .transform(normalizeFile);

export const filesSchema = mapSchema(file);

/** Removes a default mode and the line breaks of base64, so that they do not count as a change. */
function normalizeFile(given: FileSpec): FileSpec {
  return {
    ...given,
    ...(given.encoding === 'base64' && { content: given.content?.replaceAll(/\s/g, '') }),
    ...(given.mode === defaultModeOf(given) && { mode: undefined }),
  };
}
