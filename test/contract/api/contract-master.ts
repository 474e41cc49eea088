// A master with sample state of every kind: two link-only fake agents, a framework with two tasks, volumes and a log.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Framework, LinkedAgent, Subscriber, startTestMaster, type TestMaster } from '../../e2e/bad-input-fixture.js';
import { until } from '../../unit/http/fixture.js';
import type { Json } from './calls.js';

export const scalar = (name: string, value: number, more: Json = {}): Json => ({
  name,
  type: 'SCALAR',
  scalar: { value },
  ...more,
});

export const reserved = (name: string, value: number, more: Json = {}): Json =>
  scalar(name, value, { reservations: [{ type: 'DYNAMIC', role: 'ops' }], ...more });

export const volume = (id: string): Json =>
  reserved('disk', 100, { disk: { persistence: { id }, volume: { container_path: 'v', mode: 'RW' } } });

/** The agent's checkpointed resources. The fake agent does not apply new operations. */
const CHECKPOINTED = [reserved('cpus', 1), reserved('disk', 500), ...['grows', 'shrinks', 'goes'].map(volume)];

export class ContractMaster {
  /** The id of the agent that has the tasks. Like the other ids, it is set by `start`. */
  readonly agentId = { value: '' };
  /** The id of an agent that tests may remove. */
  readonly leavingId = { value: '' };
  readonly frameworkId = { value: '' };
  port = 0;
  /** An operator API subscriber that connects first and therefore receives every event. */
  subscriber: Subscriber | undefined;
  readonly #logDir = mkdtempSync(join(tmpdir(), 'mesoctl-log-'));
  #master: TestMaster | undefined;
  #agents: LinkedAgent[] = [];
  #framework: Framework | undefined;

  async start(): Promise<void> {
    writeFileSync(join(this.#logDir, 'today'), 'this master leads\n');
    this.#master = await startTestMaster({}, { externalLogFile: this.#logDir, flags: { cluster: 'contract' } });
    this.port = this.#master.port;
    this.subscriber = new Subscriber(this.port, '/api/v1', { type: 'SUBSCRIBE' });
    await this.subscriber.waitFor('HEARTBEAT');
    const agent = new LinkedAgent(this.port, 'cpus:8;mem:8192;disk:4096;ports:[31000-32000]', 5051, {
      capabilities: ['AGENT_OPERATION_FEEDBACK', 'RESIZE_VOLUME'],
      checkpointed: CHECKPOINTED,
    });
    const leaving = new LinkedAgent(this.port, 'cpus:1;mem:32', 5052);
    this.#agents = [agent, leaving];
    this.agentId.value = await agent.registered();
    this.leavingId.value = await leaving.registered();
    await this.#launch(agent);
  }

  /** Launches a command task and a task with a custom executor. */
  async #launch(agent: LinkedAgent): Promise<void> {
    const framework = new Framework(this.port, { name: 'web', role: 'eng' });
    this.#framework = framework;
    const isOfAgent = (offer: Json) => offer.agent_id.value === this.agentId.value;
    const event = await framework.waitFor('OFFERS', ({ offers }) => offers.offers.some(isOfAgent));
    this.frameworkId.value = framework.id.value;
    const task = (id: string, more: Json) => ({
      name: id,
      task_id: { value: id },
      agent_id: this.agentId,
      resources: [scalar('cpus', 1), scalar('mem', 64)],
      ...more,
    });
    const command = { value: 'true', environment: { variables: [{ name: 'A', value: 'b' }] } };
    const executor = { executor_id: { value: 'e' }, command, resources: [scalar('mem', 32)] };
    const task_infos = [task('plain', { command, labels: { labels: [{ key: 'k' }] } }), task('own', { executor })];
    await framework.call({
      type: 'ACCEPT',
      accept: {
        offer_ids: [event.offers.offers.find(isOfAgent).id],
        operations: [{ type: 'LAUNCH', launch: { task_infos } }],
        filters: { refuse_seconds: 600 },
      },
    });
    await until('the launch', () => agent.frames.some((frame) => frame.run_tasks !== undefined));
    const framework_info = { id: framework.id, user: 'root', name: 'site', role: 'eng' };
    // No agent has this attribute.
    const constraint = { selector: { attribute_name: 'rack' }, predicate: { exists: {} } };
    const offer_constraints = { role_constraints: { eng: { groups: [{ attribute_constraints: [constraint] }] } } };
    await framework.call({ type: 'UPDATE_FRAMEWORK', update_framework: { framework_info, offer_constraints } });
  }

  async stop(): Promise<void> {
    this.#framework?.disconnect();
    this.subscriber?.disconnect();
    for (const agent of this.#agents) agent.close();
    await this.#master?.stop();
    rmSync(this.#logDir, { recursive: true });
  }
}
