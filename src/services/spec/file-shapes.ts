/** The keys of apps and groups in files: Marathon's, and short forms that `short-forms.ts` expands. Pure. */
import { z } from 'zod';
import { isRejection, type Rejection } from '../../base/rejection.js';
import { parseDuration } from '../../base/text/duration.js';
import { parseMegabytes } from '../../base/text/size.js';
import { written } from './app-shape.js';
import { podShape } from './pod-shape.js';
import { amount, count, flag, port, portName, someText, strict, text, typoChecked } from './shape.js';

function readAs(read: (text: string) => number | Rejection) {
  return z.union([amount, text]).transform((value, context) => {
    const made = typeof value === 'number' ? value : read(value);
    if (!isRejection(made)) return made;
    context.addIssue({ code: 'custom', message: made.message });
    return z.NEVER;
  });
}

/** MB: `512`, `512M`, `2G`. */
export const megabytes = readAs(parseMegabytes);

/** Seconds: `90`, `90s`, `10m`. */
export const span = readAs((value) => {
  const ms = parseDuration(value, { bareMs: 1000 });
  return isRejection(ms) ? ms : ms / 1000;
});

/** The keys of `ImageOptions`, and the grace period in whole seconds. Apps and jobs share them. */
export const runOptions = {
  entrypoint: text.optional(),
  workdir: text.optional(),
  stop_signal: text.optional(),
  shm_size: megabytes.optional(),
  hostname: text.optional(),
  grace: span.transform(Math.ceil).optional(),
};

const names = z
  .union([someText, z.array(someText)])
  .transform((value) => (typeof value === 'string' ? [value] : value));

const health = strict.fields({
  http: text.optional(),
  https: text.optional(),
  tcp: flag.optional(),
  cmd: someText.optional(),
  port: z.union([port, portName]).optional(),
  interval: span.optional(),
  timeout: span.optional(),
  grace: span.optional(),
  failures: count.optional(),
});

/** Long names are those of the API, by which `app show` writes it. */
const rollout = strict.fields({
  canary: count.optional(),
  auto_promote: flag.optional(),
  autoPromote: flag.optional(),
  min_healthy: span.optional(),
  minHealthySeconds: amount.optional(),
  deadline: span.optional(),
  deadlineSeconds: amount.optional(),
  on_failure: z.enum(['none', 'pause', 'rollback']).optional(),
  onFailure: z.enum(['none', 'pause', 'rollback']).optional(),
  drain: span.optional(),
  drainSeconds: amount.optional(),
});

/** Where instances may run, and how they are replaced. */
const ofAppsAndPods = {
  spread: names.optional(),
  unique: names.optional(),
  where: z.record(z.string(), text).optional(),
  rollout: rollout.optional(),
};

function appKeys<Ports extends z.ZodType>(ports: Ports) {
  return typoChecked.fields({
    ...written.app,
    id: someText,
    mem: megabytes.optional(),
    disk: megabytes.optional(),
    image: someText.optional(),
    ...runOptions,
    volumes: z.record(someText, megabytes).optional(),
    ports: ports.optional(),
    health: health.optional(),
    ...ofAppsAndPods,
  });
}

/** `ports: [0, 8080]` is Marathon's old key. */
export const appWithPortList = appKeys(z.array(port));
export const appWithNamedPorts = appKeys(z.record(portName, port));

export const podInFile = typoChecked.fields({ ...podShape(typoChecked, megabytes), ...ofAppsAndPods });

/** What is in the lists is read one by one. */
export const groupInFile = typoChecked.fields({
  id: someText,
  apps: z.array(z.unknown()).optional(),
  pods: z.array(z.unknown()).optional(),
  groups: z.array(z.unknown()).optional(),
  dependencies: z.array(text).optional(),
  enforceRole: flag.optional(),
  version: text.optional(),
});

export type AppInFile = z.output<typeof appWithPortList> | z.output<typeof appWithNamedPorts>;
export type PodInFile = z.output<typeof podInFile>;
export type HealthInFile = z.output<typeof health>;
export type RolloutInFile = z.output<typeof rollout>;
