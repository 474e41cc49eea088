/** Declares a browser request together with the validation of its fields. Requests are untrusted input. */
import { z } from 'zod';
import { MesoError } from '../../base/error.js';
import type { ResponseByName } from '../web/protocol.js';
import type { BrowserClientContext } from './subscriptions/subscription.js';

export interface RequestHandler {
  readonly name: string;
  handle(context: BrowserClientContext, request: unknown, signal: AbortSignal): Promise<unknown>;
}

/** `signal` aborts when the page cancels the request or disconnects. */
export function defineRequest<Name extends keyof ResponseByName, Shape extends z.ZodRawShape>(
  name: Name,
  fields: Shape,
  handle: (
    context: BrowserClientContext,
    request: z.infer<z.ZodObject<Shape>>,
    signal: AbortSignal,
  ) => Promise<ResponseByName[Name]> | ResponseByName[Name],
): RequestHandler {
  const schema = z.object(fields);
  return {
    name,
    async handle(context, request, signal) {
      const { data } = schema.safeParse(request);
      if (data === undefined) throw invalidRequestError();
      return await handle(context, data, signal);
    },
  };
}

export function invalidRequestError(): MesoError {
  return new MesoError('BAD_INPUT', 'invalid request, or not supported by this master');
}
