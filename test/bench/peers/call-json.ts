const TIMEOUT_MS = 300_000;

/** Sends a JSON request and returns the parsed response. Rejects unless the status is 2xx. */
export async function callJson<Result>(
  method: string,
  url: string,
  body?: object,
  signal = AbortSignal.timeout(TIMEOUT_MS),
): Promise<Result> {
  const response = await fetch(url, {
    method,
    headers: { 'Content-Type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
    signal,
  });
  if (!response.ok) throw new Error(`${method} ${url}: status ${response.status}, ${await response.text()}`);
  return (await response.json()) as Result;
}
