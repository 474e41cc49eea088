/**
 * Handles RESOLVE_IMAGE (mesoctl/images.proto). An agent looks up or pulls the image as it would for a task of the
 * role, so the caller never sees registry credentials. If one agent fails, another is tried, because agents differ in
 * their credentials, networks and caches.
 */

import { formatUuid, randomUuidBytes } from '../../../../base/random.js';
import { isRejection } from '../../../../base/rejection.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import { isClusterImage } from '../../../../wire/cluster-images.js';
import type { ResolvedImage, ResolveImage } from '../../../../wire/gen/mesoctl-images.js';
import { describeMissingImage } from '../cluster-images.js';
import { sendToAgent } from '../events/agent.js';
import type { AgentRecord } from '../model/agent.js';
import type { MasterEvent } from '../protocol.js';
import type { Context } from '../step/context.js';

type CallEvent = Extract<MasterEvent, { kind: 'extension-call' }>;

const MAX_AGENTS = 3;
const DEFAULT_TIMEOUT_MS = 12_000;

export function handleResolveImage(context: Context, { caller, requestId }: CallEvent, call: ResolveImage): void {
  const { approver, outbox, secrets, state } = context;
  if (!approver.approves(caller, 'register_frameworks', { value: call.role })) {
    outbox.refuse(requestId, 403, FORBIDDEN);
    return;
  }
  const respond = (resolve_image: ResolvedImage) =>
    outbox.respondExtension(requestId, { type: 'RESOLVE_IMAGE', resolve_image });
  const known = resolveClusterImage(context, call);
  if (known !== undefined) {
    respond(known);
    return;
  }
  const connected = [...state.agents.values()].filter((agent) => agent.connected);
  const agents = chooseAgents(context, connected, call);
  const secret = call.pull_secret && secrets.resolve(call.pull_secret, call.role);
  if (isRejection(secret)) respond({ outcome: 'UNAVAILABLE', message: secret.message });
  else if (agents.length === 0)
    respond({ outcome: 'NO_AGENT', message: 'no agent of version 0.3.0 or later is connected' });
  else
    askAgents(context, agents, call, secret?.value, (image) =>
      respond(connected.every((agent) => findsByDigest(agent, call, image)) ? image : { ...image, digest: undefined }),
    );
}

/**
 * Resolves an image from the masters' store, or refuses it if it is missing or the role may not use it. Returns
 * undefined if an agent must handle the call: the image is stored elsewhere, or it was found and the call requests a
 * pull.
 */
function resolveClusterImage({ images }: Context, { name, pull, role }: ResolveImage): ResolvedImage | undefined {
  if (!isClusterImage(name)) return undefined;
  const image = images?.findForRole(name, role);
  if (image === undefined) return { outcome: 'REFUSED', message: describeMissingImage(name, role) };
  const { digest, exposed_ports, platform } = image;
  const platforms = platform === undefined ? undefined : [platform];
  return pull === true ? undefined : { outcome: 'FOUND', digest, exposed_ports, platforms };
}

/**
 * Whether the agent could launch the image by its resolved digest. An agent without `image-resolution` can only if the
 * registry has the image. Any other agent can, unless it would load the image from an archive, which has a different
 * digest. Launches in Docker Engine use no archives.
 */
function findsByDigest(agent: AgentRecord, call: ResolveImage, { outcome }: ResolvedImage): boolean {
  const usesEngine = call.prefers_engine === true && agent.features.docker;
  return agent.features['image-resolution'] ? usesEngine || !agent.features['image-archives'] : outcome === 'FOUND';
}

/**
 * Chooses up to `MAX_AGENTS` agents to query: first those in `call.agent_ids`, then those with the task's
 * containerizer, then the rest, at random within each group. A pull uses only the first group.
 */
function chooseAgents({ random }: Context, connected: readonly AgentRecord[], call: ResolveImage): AgentRecord[] {
  const preferred = new Set(call.agent_ids?.map(({ value }) => value));
  const containerizer = call.prefers_engine === true ? 'docker' : 'mesos';
  const ranks: AgentRecord[][] = [[], [], []];
  for (const agent of connected)
    if (agent.features['image-resolution'])
      ranks[preferred.has(agent.id) ? 0 : agent.containerizers.includes(containerizer) ? 1 : 2]?.push(agent);
  const chosen: AgentRecord[] = [];
  for (const rank of call.pull === true ? ranks.slice(0, 1) : ranks)
    while (rank.length > 0 && chosen.length < MAX_AGENTS)
      chosen.push(...rank.splice(Math.floor(random.next() * rank.length), 1));
  return chosen;
}

/** Queries the agents, starting the next after a failure or a quarter of the timeout. Calls `done` exactly once. */
function askAgents(
  context: Context,
  agents: readonly AgentRecord[],
  call: ResolveImage,
  docker_config: Uint8Array | undefined,
  done: (image: ResolvedImage) => void,
): void {
  const { state, timers } = context;
  const { timeout_ms: timeoutMs = DEFAULT_TIMEOUT_MS } = call;
  const id = formatUuid(randomUuidBytes(context.random));
  // Give the agents 90% of the timeout, so that after a lookup times out they can still report a cached image.
  const agentsEndAtMs = context.now.monotonicMs + timeoutMs * 0.9;
  const unasked = [...agents];
  const answers: ResolvedImage[] = [];
  const finish = () => {
    for (const timer of armed) timers.cancel(timer);
    for (const agent of agents) state.imageLookups.delete(`${agent.id} ${id}`);
    const silent = `agent ${agents[0]?.info.hostname} did not respond within ${timeoutMs / 1000} s`;
    done(answers.sort((a, b) => worthOf(b) - worthOf(a))[0] ?? { outcome: 'UNAVAILABLE', message: silent });
  };
  const askNext = () => {
    const agent = unasked.shift();
    if (agent === undefined) return;
    state.imageLookups.set(`${agent.id} ${id}`, (image) => {
      if (answers.push(image) === agents.length || image.outcome === 'FOUND') finish();
      else askNext();
    });
    const request = { ...call, timeout_ms: Math.max(0, Math.floor(agentsEndAtMs - context.now.monotonicMs)) };
    sendToAgent(context, agent, { resolve_image: { id, request, docker_config } });
  };
  const armed = [
    ...[0.25, 0.5].map((part) => context.after(timeoutMs * part, askNext)),
    context.after(timeoutMs, finish),
  ];
  askNext();
}

function worthOf({ digest, is_cached, outcome }: ResolvedImage): number {
  return [outcome === 'REFUSED', is_cached === true, digest !== undefined, outcome === 'FOUND'].lastIndexOf(true);
}
