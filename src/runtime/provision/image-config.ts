/** Extracts runtime settings from an untrusted image configuration. Malformed fields are ignored. Pure. */

import { fieldsOf } from '../../base/json-object.js';
import { ImageFailure } from './image-source.js';
import type { ExposedPort, ImageDockerSettings, ImageHealthCheck, ImageRuntimeConfig } from './images.js';

/** The kernel's default size limit for a program's arguments and environment. */
const MAX_CHARS = 2 << 20;
const MAX_PORT = 65_535;
/** An image that exposes a range has one entry for each port, and all of them would be stored in the image list. */
const MAX_EXPOSED_PORTS = 1000;
const NS_PER_SECOND = 1e9;

export interface ImageConfig {
  readonly createdAtMs?: number | undefined;
  readonly runtime: ImageRuntimeConfig;
}

type Fields = Readonly<Record<string, unknown>>;

export function platformOfArchitecture(name: unknown): string | undefined {
  return typeof name === 'string' && /^(?!unknown$)[\w-]{1,32}$/.test(name) ? `linux/${name}` : undefined;
}

/** Parses an image configuration, which must be valid JSON. Throws ImageFailure. */
export function parseImageConfig(bytes: Buffer): ImageConfig {
  const { architecture, config, created } = fieldsOf(JSON.parse(bytes.toString('utf8')));
  const { Cmd, Entrypoint, Env, ExposedPorts, WorkingDir } = fieldsOf(config);
  const runtime: ImageRuntimeConfig = {
    entrypoint: stringsOf(Entrypoint),
    cmd: stringsOf(Cmd),
    environment: parseEnvEntries(stringsOf(Env) ?? []),
    workingDir: textOf(WorkingDir),
    declarations: parseImageDockerSettings(config),
    exposedPorts: readExposedPorts(fieldsOf(ExposedPorts)),
    platform: platformOfArchitecture(architecture),
  };
  if (JSON.stringify(runtime).length > MAX_CHARS)
    throw new ImageFailure('has a command or an environment that is too long');
  const createdAtMs = typeof created === 'string' ? Date.parse(created) : Number.NaN;
  return { createdAtMs: Number.isNaN(createdAtMs) ? undefined : createdAtMs, runtime };
}

/** Reads the `config` of an image. The Docker Engine API uses the same names for images and containers. */
export function parseImageDockerSettings(config: unknown): ImageDockerSettings {
  const { Entrypoint, Healthcheck, Shell, StopSignal, User, Volumes } = fieldsOf(config);
  return {
    hasEntrypoint: stringsOf(Entrypoint) && true,
    user: textOf(User),
    stopSignal: textOf(StopSignal),
    volumes: stringsOf(Object.keys(fieldsOf(Volumes))),
    healthCheck: Healthcheck ? readHealthCheck(fieldsOf(Healthcheck)) : undefined,
    shell: stringsOf(Shell),
  };
}

/** Reads keys such as `80/tcp`, `53/udp` and `80`, which means TCP. */
export function readExposedPorts(fields: Fields): readonly ExposedPort[] | undefined {
  const keys = new Set(Object.keys(fields).map((key) => (key.includes('/') ? key.toLowerCase() : `${key}/tcp`)));
  const ports = [...keys].sort().flatMap((key) => {
    const [, port, protocol] = /^([1-9]\d*)\/(tcp|udp|sctp)$/.exec(key) ?? [];
    return protocol === undefined || Number(port) > MAX_PORT ? [] : { port: Number(port), protocol };
  });
  return ports.length === 0 ? undefined : ports.sort((a, b) => a.port - b.port).slice(0, MAX_EXPOSED_PORTS);
}

function readHealthCheck({ Interval, Retries, StartInterval, StartPeriod, Test, Timeout }: Fields): ImageHealthCheck {
  const positive = (value: unknown, unit: number) =>
    typeof value === 'number' && Number.isSafeInteger(value) && value > 0 ? value / unit : undefined;
  return {
    test: stringsOf(Test),
    intervalSeconds: positive(Interval, NS_PER_SECOND),
    timeoutSeconds: positive(Timeout, NS_PER_SECOND),
    startPeriodSeconds: positive(StartPeriod, NS_PER_SECOND),
    startIntervalSeconds: positive(StartInterval, NS_PER_SECOND),
    retries: positive(Retries, 1),
  };
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' && value !== '' ? value : undefined;
}

/** Returns the value if it is a non-empty list of strings. */
function stringsOf(value: unknown): readonly string[] | undefined {
  const isList = Array.isArray(value) && value.length > 0 && value.every((word) => typeof word === 'string');
  return isList ? value : undefined;
}

/** Parses NAME=VALUE entries. Those without `=` are ignored, as in Mesos. */
export function parseEnvEntries(entries: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(
    entries.flatMap((entry) => {
      const equals = entry.indexOf('=');
      return equals > 0 ? [[entry.slice(0, equals), entry.slice(equals + 1)]] : [];
    }),
  );
}
