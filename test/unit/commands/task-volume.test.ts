import { describe, expect, it } from 'vitest';
import { parseTaskVolume } from '../../../src/cli/workloads/launch/request/task-volume.js';

describe('--volume', () => {
  it.each([
    ['/srv/data:data', { container_path: 'data', mode: 'RW', host_path: '/srv/data' }],
    ['/srv/data:a/b:ro', { container_path: 'a/b', mode: 'RO', host_path: '/srv/data' }],
    ['/srv/data:a:rw', { container_path: 'a', mode: 'RW', host_path: '/srv/data' }],
  ])('parses %s as a host path', (text, volume) => {
    expect(parseTaskVolume(text, { hasImage: false })).toEqual(volume);
  });

  it('allows an absolute mount path only with an image', () => {
    const volume = { container_path: '/data', mode: 'RW', host_path: '/srv' };
    expect(parseTaskVolume('/srv:/data', { hasImage: true })).toEqual(volume);
    expect(parseTaskVolume('/srv:/data', { hasImage: false })).toMatchObject({
      message: expect.stringMatching(/without --image, .* use \/srv:data$/),
    });
    expect(parseTaskVolume('/srv:/data:ro', { hasImage: false })).toMatchObject({
      message: expect.stringMatching(/use \/srv:data:ro$/),
    });
  });

  it('accepts a volume name only with a volume driver', () => {
    expect(parseTaskVolume('orders:data', { hasImage: false, driver: 'ebs' })).toEqual({
      container_path: 'data',
      mode: 'RW',
      source: { type: 'DOCKER_VOLUME', docker_volume: { driver: 'ebs', name: 'orders' } },
    });
    expect(parseTaskVolume('orders:data', { hasImage: false })).toMatchObject({
      message: expect.stringContaining('--volume-driver'),
    });
  });

  it('refuses a name without a driver before it checks the mount path', () => {
    expect(parseTaskVolume('orders:/data', { hasImage: false })).toMatchObject({
      message: expect.stringContaining('app run -v'),
    });
  });

  it.each(['', '/srv', ':data', '/srv:', '/srv:data:rx', '/srv:data:ro:z', './srv:data', 'a/b:data'])(
    'refuses %j',
    (text) => {
      expect(parseTaskVolume(text, { hasImage: false })).toMatchObject({ code: 'invalid' });
    },
  );
});
