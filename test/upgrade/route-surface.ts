/** Reads the surface of one HTTP route: its methods, and the JSON keys or the metric families of its document. */
import type { ClusterClient, Endpoint } from './cluster-client.js';

/** Routes that stream, act, or return no JSON, and documents whose keys are paths or metric names. */
const WITHOUT_KEYS = /^\/(api\/.*|files\/.*|ui.*|logging\/.*|health|redirect|metrics\/snapshot)$/;

export async function readRoute(client: ClusterClient, endpoint: Endpoint, path: string): Promise<readonly string[]> {
  // No route has this method. The rejection lists the methods of the route, and lists none if the path has no route.
  const { headers, status: probeStatus } = await client.request(endpoint, 'TRACE', path);
  // As in Mesos, routes that only read accept every method.
  const acceptsAll = headers.allow === undefined && (probeStatus < 300 || probeStatus === 307 || probeStatus === 400);
  const methods = acceptsAll ? ['GET', 'POST'] : (headers.allow ?? '').split(', ').filter(Boolean);
  if (!methods.includes('GET') || WITHOUT_KEYS.test(path)) return methods;
  const { status, text, headers: documentHeaders } = await client.request(endpoint, 'GET', path);
  const isDocument = status === 200 && documentHeaders['content-type']?.includes('json') === true;
  return [...methods, ...(isDocument ? uniqueKeysOf(JSON.parse(text)) : [])];
}

/** Returns "NAME TYPE" for each family, and "SAMPLE{LABEL}" for each label. */
export async function readPrometheusFamilies(
  client: ClusterClient,
  endpoint: Endpoint,
  path: string,
): Promise<readonly string[]> {
  const { text } = await client.request(endpoint, 'GET', path);
  const families = Array.from(text.matchAll(/^# TYPE (.+)$/gm), ([, family = '']) => family);
  const labels = [...text.matchAll(/^(\w+)\{(.*)\}/gm)].flatMap(([, name, pairs = '']) =>
    Array.from(pairs.matchAll(/(\w+)="(?:[^"\\]|\\.)*"/g), ([, label]) => `${name}{${label}}`),
  );
  return [...new Set([...families, ...labels])].sort();
}

export function uniqueKeysOf(document: unknown): readonly string[] {
  return [...new Set(keysOf(document, '$'))].sort();
}

function keysOf(value: unknown, path: string): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => keysOf(item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [path];
  return Object.entries(value).flatMap(([key, inner]) => [`${path}.${key}`, ...keysOf(inner, `${path}.${key}`)]);
}
