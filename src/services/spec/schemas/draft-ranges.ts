/**
 * The ranges of the values that a draft derives from other keys, such as the name of a volume from its path. They are
 * checked first, because the other rules assume them. Pure.
 */
import { z } from 'zod';
import { ID_SEGMENT_PATTERN, INVALID_JOB_ID_MESSAGE, MAX_APP_ID_LENGTH } from '../app-id.js';
import { CSI_ACCESS_MODES } from '../csi-volume.js';
import { SpecErrors } from '../spec-errors.js';
import { count, nonEmptyText, parseWithSchema, stringMap, text, typoCheckingSchemaFactory } from './schema.js';

export const MAX_SHARED_MOUNTS = 500;
export const jobId = text.max(MAX_APP_ID_LENGTH).regex(ID_SEGMENT_PATTERN, INVALID_JOB_ID_MESSAGE);
export const jobCpus = z.number().min(0.001);
export const podPath = nonEmptyText.max(1024);
/** The name of a container, an endpoint or a volume. */
export const podMemberName = text
  .max(63)
  .regex(/^[a-z0-9]([-a-z0-9]*[a-z0-9])?$/, 'a name must consist of a-z and 0-9, separated by "-"');

const part = (shape: z.ZodRawShape) => z.object(shape).optional();
const list = (shape: z.ZodRawShape) => z.array(z.object(shape)).optional();
const docker = part({ image: text });
const csiOptions = typoCheckingSchemaFactory.fields({
  pluginName: nonEmptyText,
  capability: typoCheckingSchemaFactory.fields({
    accessMode: z.enum(CSI_ACCESS_MODES),
    accessType: z.enum(['block', 'mount']),
    fsType: text.optional(),
    mountFlags: z.array(text).optional(),
  }),
  nodeStageSecret: stringMap.optional(),
  nodePublishSecret: stringMap.optional(),
  volumeContext: stringMap.optional(),
});
/** Only the provider `csi` has a schema for its options. */
const external = z.preprocess(
  (given: { provider?: string } | undefined) =>
    given?.provider === 'csi' ? given : given && { ...given, options: undefined },
  part({ name: nonEmptyText, options: csiOptions.optional() }),
);
const volumes = list({ containerPath: nonEmptyText, external: external.optional() });
const probe = part({ endpoint: podMemberName, path: podPath.optional() });
const tmpfs = z.record(text, part({ sizeBytes: count.optional() })).optional();
const sharedVolumes = z.array(z.unknown()).max(MAX_SHARED_MOUNTS).optional();

const RANGES = {
  app: part({ container: part({ docker, volumes }), sharedVolumes }),
  pod: part({
    containers: list({
      exec: part({ command: z.object({}) }),
      endpoints: list({ name: podMemberName }),
      image: part({ id: podPath }),
      healthCheck: part({ http: probe, tcp: probe }),
      volumeMounts: list({ name: podMemberName, mountPath: podPath }),
    }),
  }),
  job: part({
    id: jobId,
    after: z.array(jobId).optional(),
    run: part({ cpus: jobCpus, docker, sharedVolumes, tmpfs }),
  }),
};

export function validateRanges(kind: keyof typeof RANGES, draft: object): SpecErrors | undefined {
  const errors = parseWithSchema(RANGES[kind], draft);
  return Array.isArray(errors) ? new SpecErrors('type', errors) : undefined;
}
