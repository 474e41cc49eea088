/** Parses the `--health-*` flags into a Mesos health check. */

import { invalidFlagError, unwrapParsedFlag } from '../../../../base/flags/bad-flag.js';
import { parseDuration } from '../../../../base/text/duration.js';
import type * as mesos from '../../../../wire/gen/mesos.js';

export interface HealthInput {
  /** Health check command, run with sh. */
  readonly cmd?: string | undefined;
  /** PORT/PATH, or a localhost URL. */
  readonly http?: string | undefined;
  readonly tcp?: string | undefined;
  readonly interval?: string | undefined;
  readonly timeout?: string | undefined;
  readonly retries?: number | undefined;
  readonly startPeriod?: string | undefined;
}

/** Matches an HTTP check target, such as `8080/ready`, `:8080` or `https://localhost:8443/ready`. */
const HTTP_TARGET = /^(?:(https?):\/\/(?:localhost|127\.0\.0\.1)?)?:?(\d+)(\/.*)?$/;
/** A short initial delay, so that a task that starts quickly is reported healthy quickly. */
const DELAY_SECONDS = 1;

/** Returns undefined if no health check was requested. Throws BAD_INPUT that names the flag. */
export function parseHealthCheck(input: HealthInput): mesos.HealthCheck | undefined {
  const { cmd, http, tcp, retries, ...times } = input;
  const given = [cmd, http, tcp].filter((one) => one !== undefined).length;
  if (given === 0) {
    if (Object.values({ ...times, retries }).every((one) => one === undefined)) return undefined;
    throw invalidFlagError(
      '--health-*',
      'no health check to configure: add --health-http, --health-tcp or --health-cmd',
    );
  }
  if (given > 1)
    throw invalidFlagError('--health-*', 'only one of --health-http, --health-tcp and --health-cmd may be used');
  return {
    ...probeOf(input),
    delay_seconds: DELAY_SECONDS,
    interval_seconds: secondsOf('--health-interval', times.interval),
    timeout_seconds: secondsOf('--health-timeout', times.timeout),
    grace_period_seconds: secondsOf('--health-start-period', times.startPeriod),
    consecutive_failures: retries,
  };
}

function probeOf({ cmd, http, tcp }: HealthInput): mesos.HealthCheck {
  if (cmd !== undefined) {
    if (cmd.trim() === '') throw invalidFlagError('--health-cmd', 'must not be empty');
    return { type: 'COMMAND', command: { shell: true, value: cmd } };
  }
  if (tcp !== undefined) return { type: 'TCP', tcp: { port: portOf('--health-tcp', tcp) } };
  const [, scheme, port, path] = HTTP_TARGET.exec(http ?? '') ?? [];
  if (port === undefined) throw invalidFlagError('--health-http', `"${http}" is not PORT/PATH, as in 8080/ready`);
  return { type: 'HTTP', http: { port: portOf('--health-http', port), path, scheme } };
}

function portOf(flag: string, text: string): number {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (port === 0 || port > 65_535) throw invalidFlagError(flag, `"${text}" is not a port: 1 to 65535`);
  return port;
}

function secondsOf(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  return unwrapParsedFlag(flag, parseDuration(text)) / 1000;
}
