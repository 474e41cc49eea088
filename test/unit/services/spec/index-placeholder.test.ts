import { expect, it } from 'vitest';
import type { HealthCheck } from '../../../../src/services/spec/app-spec.js';
import { withMemberIndex } from '../../../../src/services/spec/index-placeholder.js';
import { appSpec } from '../../../sim/services/specs.js';

it('replaces {index} in env, args, cmd, hostname and check commands, and nowhere else', () => {
  const specWith = (text: string) => {
    const parameters = [
      { key: 'hostname', value: text },
      { key: 'workdir', value: '/{index}' },
    ];
    return appSpec('/db', {
      args: ['--id', text],
      cmd: `${text} ${text}`,
      container: { type: 'MESOS', volumes: [], docker: { image: 'db', parameters } as never },
      env: { NAME: text, PASSWORD: { secret: 'password' } },
      healthChecks: [{ protocol: 'COMMAND', command: { value: text } } as HealthCheck],
      labels: { name: '{index}' },
    });
  };
  expect(withMemberIndex(specWith('db-{index}'), 12)).toEqual(specWith('db-12'));
});
