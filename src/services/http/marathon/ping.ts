/** `/ping`, the liveness endpoint for load balancers and the master. */
import type { Reply } from '../reply.js';

export function ping(accept: string | undefined): Reply {
  const types = (accept ?? '*/*').split(',').map((type) => type.split(';')[0]?.trim());
  const takes = (...wanted: readonly string[]) => types.some((type) => wanted.includes(type ?? ''));
  if (takes('text/plain', 'text/*', '*/*')) return { status: 200, contentType: 'text/plain', body: 'pong' };
  if (takes('text/html')) return { status: 200, contentType: 'text/html', body: 'pong' };
  if (takes('application/json', 'application/*')) return { status: 200, body: '"pong"' };
  return { status: 204 };
}
