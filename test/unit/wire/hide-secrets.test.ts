import { describe, expect, it } from 'vitest';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { redactExecutorSecrets, redactHealthCheckSecrets } from '../../../src/wire/hide-secrets.js';

const secret: mesos.Secret = { type: 'VALUE', value: { data: Buffer.from('xyzzy') } };
const redacted = { type: 'VALUE', value: undefined };

describe('secret redaction', () => {
  const command: mesos.CommandInfo = {
    value: 'run',
    environment: {
      variables: [
        { name: 'A', value: 'a' },
        { name: 'B', type: 'SECRET', secret },
      ],
    },
  };
  const image: mesos.Image = { type: 'DOCKER', docker: { name: 'x', config: secret } };

  it('removes secret values from variables, images, volumes and health checks', () => {
    const container: mesos.ContainerInfo = {
      type: 'MESOS',
      mesos: { image },
      volumes: [
        { container_path: 'a', mode: 'RO', source: { type: 'SECRET', secret } },
        { container_path: 'b', mode: 'RO', image },
        { container_path: 'c', mode: 'RO', host_path: '/c' },
      ],
    };
    const hidden = redactExecutorSecrets({ executor_id: { value: 'e' }, command, container });
    expect(JSON.stringify(hidden)).not.toContain(JSON.stringify(secret.value));
    expect(hidden.command?.environment?.variables?.[1]).toEqual({ name: 'B', type: 'SECRET', secret: redacted });
    expect(hidden.container?.mesos?.image?.docker).toEqual({ name: 'x', config: redacted });
    expect(hidden.container?.volumes?.map(({ source, image }) => source?.secret ?? image?.docker?.config)).toEqual([
      redacted,
      redacted,
      undefined,
    ]);
    expect(
      redactHealthCheckSecrets({ type: 'COMMAND', command })?.command?.environment?.variables?.[1]?.secret,
    ).toEqual(redacted);
    expect(container.volumes?.[0]?.source?.secret).toBe(secret);
  });

  it('returns the same object if it has no secrets', () => {
    const executor: mesos.ExecutorInfo = {
      executor_id: { value: 'e' },
      command: { value: 'run', environment: { variables: [{ name: 'A', value: 'a' }] } },
      container: { type: 'MESOS', mesos: { image: { type: 'DOCKER', docker: { name: 'x' } } }, volumes: [] },
    };
    expect(redactExecutorSecrets(executor)).toBe(executor);
  });
});
