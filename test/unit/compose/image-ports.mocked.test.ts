import { expect, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { readDefinitionSources } from '../../../src/cli/shared/files/definition-files.js';
import type { ServicesSession } from '../../../src/cli/shared/sessions/services-session.js';
import { callAgents } from '../../../src/cli/workloads/image/call-agents.js';
import { findImagePorts } from '../../../src/cli/workloads/project/fallback/image-ports.js';
import { splitServices } from '../../../src/cli/workloads/project/fallback/inspect-cluster.js';
import { readProject } from '../../../src/cli/workloads/project/read-project.js';
import { writeProject } from './compose-directory.js';

vi.mock('../../../src/cli/workloads/image/call-agents.js', () => ({
  findAgents: async () => ['down', 'up'].map((hostname) => ({ hostname, state: 'ACTIVE' })),
  callAgents: vi.fn(),
}));

const CREDENTIALS = Buffer.from('credentials');
const client = {
  readSecret: async ({ name }: { name: string }) => ({ value: name === 'stored' ? CREDENTIALS : undefined }),
};

async function inspect(services: string) {
  const path = writeProject(`services: {${services}}`);
  const project = readProject(await readDefinitionSources([path]), {});
  const messages: string[] = [];
  const console = { printMessage: (message: string) => messages.push(message) };
  const session = { cluster: { client, timeoutMs: 60_000 }, console } as unknown as ServicesSession;
  const withSecret = { ...project, secrets: new Map([['new', CREDENTIALS]]) };
  const ports = await findImagePorts(withSecret, await splitServices(project.source), [], session).catch(
    (error: Error) => error,
  );
  return { ports, warnings: messages.filter((message) => message.startsWith('warning')) };
}

test.each(['stored', 'shop/new'])(
  'pulls a private image with the secret %s, on the first agent that can',
  async (name) => {
    vi.mocked(callAgents).mockImplementation(async ([agent], { pull_image }) => {
      if (agent?.hostname !== 'up' || pull_image?.docker_config !== CREDENTIALS) throw new Error('refused');
      const images = [{ digest: '', size: 0, last_used_at: 0, exposed_ports: [{ port: 53, protocol: 'udp' }] }];
      return [{ agent, response: { type: 'PULL_IMAGE', images } }];
    });
    const { ports } = await inspect(`a: {image: a, x-mesoctl: {pull_secret: ${name}}}`);
    expect(ports).toEqual(new Map([['/shop/a', ['53/udp']]]));
  },
);

test('without permission to pull, refuses only a dependency that would have no port', async () => {
  vi.mocked(callAgents).mockRejectedValue(new MesoError('NOT_ALLOWED', 'forbidden'));
  const { ports, warnings } = await inspect('db: {image: a},\n web: {image: b, depends_on: [db]}');
  expect(ports).toMatchObject({
    code: 'BAD_INPUT',
    message: expect.stringMatching(/^[^\n]*line 1.*ports of a.*"expose"[^\n]*$/),
  });
  expect(warnings).toEqual([expect.stringMatching(/line 2.*ports of b/)]);
});
