/** Tests of image provisioning for containerizers that are not enabled. */
import { expect, it } from 'vitest';
import { ContainerImages } from '../../../src/daemon/agent/images/container-images.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { FakeImages } from './fake-images.js';

it.each<[string, mesos.Parameter[]]>([
  ['docker', []],
  ['lxc', [{ key: 'runtime', value: 'lxc' }]],
])('pulls no image for %s if it is missing from --containerizers', async (name, parameters) => {
  const asked: unknown[] = [];
  const images = new FakeImages({ environment: {} });
  const all = new ContainerImages({
    images,
    engineImages: { provide: async (container) => void asked.push(container) },
    containerizers: ['mesos'],
    logger: {} as never,
    watchIntervalMs: 1e6,
  });
  const container: mesos.ContainerInfo = { type: 'DOCKER', docker: { image: 'web', parameters } };
  const provided = all.provide('c', container, new AbortController().signal);
  await expect(provided).rejects.toThrow(`--containerizers=mesos,${name}`);
  expect([...asked, ...images.requests]).toEqual([]);
  all.close();
});
