/** The building blocks of the schemas of native documents: objects, documented keys, and values with units. Pure. */
import type { z } from 'zod';
import { isRejection } from '../../../base/rejection.js';
import { advisingSchemaFactory, text } from '../../spec/schemas/schema.js';
import { adviseOnKey, type Refusals } from './key-advice.js';
import { DURATION, PERCENTAGE, SIZE, type Unit } from './units.js';

/** An object schema whose errors suggest the intended key, or give the reason in `refusals`. */
export function fields<Shape extends z.ZodRawShape>(shape: Shape, refusals?: Refusals) {
  return advisingSchemaFactory((name, known) => adviseOnKey(name, known, refusals)).fields(shape);
}

/**
 * Makes a schema optional and adds its description for the key reference. `fallback` only documents the default, which
 * the reader applies.
 */
export function key<Schema extends z.ZodType>(
  schema: Schema,
  description: string,
  fallback?: string | number | boolean,
) {
  return schema.optional().meta({ description, ...(fallback !== undefined && { default: fallback }) });
}

/** Text that `parse` accepts, or else the word `alternative`. */
export function textIn({ parse }: Pick<Unit, 'parse'>, title: string, alternative?: string) {
  return text
    .superRefine((written, context) => {
      const value = written === alternative ? 0 : parse(written);
      if (isRejection(value)) context.addIssue({ code: 'custom', message: value.message });
    })
    .meta({ title: alternative === undefined ? title : `${title} or ${alternative}` });
}

export const size = textIn(SIZE, 'size');
export const duration = textIn(DURATION, 'duration');
export const percentage = textIn(PERCENTAGE, 'percentage');
