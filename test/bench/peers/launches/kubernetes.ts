/**
 * Kubernetes side of the launch benchmark. Pods are created individually, as a controller would create them. An
 * emulated kubelet per node watches that node's pods and marks them running.
 */
import { KubernetesApi } from './kubernetes-api.js';
import { startKubernetes } from './kubernetes-servers.js';
import { encodePod, nameOf, newPod, type Pod, podsOf } from './kubernetes-wire.js';
import { forEachOf, type Trial } from './trial.js';
import { type Launches, nodeCapacityOf, tasksOf, type Work } from './work.js';

const PODS = '/api/v1/namespaces/default/pods';
const JSON_TYPE = 'application/json';
/** Size of the connection pool that all kubelets share for status updates. */
const UPDATE_CONNECTIONS = 128;

export async function launchOnKubernetes(trial: Trial): Promise<Launches> {
  const { work } = trial;
  const access = await startKubernetes(trial);
  const api = new KubernetesApi(access);
  const updates = new KubernetesApi(access, UPDATE_CONNECTIONS);
  const setRunning = async (name: string, pod: Pod) => {
    await updates.send(
      'PUT',
      `${PODS}/${name}/status`,
      encodePod({ ...pod, status: { ...pod.status, phase: 'Running' } }),
    );
    trial.onRunning(1);
  };
  const watchPodsOf = (node: string) =>
    api.open('GET', `/api/v1/pods?watch=true&resourceVersion=0&fieldSelector=spec.nodeName%3D${node}`);
  const runKubelet = async (node: string, first: AsyncIterable<Buffer>) => {
    const started = new Set<string>();
    // Reopen the watch when the server closes it: after half an hour or more, or if it is read too slowly.
    for (let watch = first; ; watch = await watchPodsOf(node))
      for await (const pod of podsOf(watch)) {
        const name = nameOf(pod);
        if (!started.has(name)) trial.watch(setRunning(name, pod));
        started.add(name);
      }
  };
  await forEachOf(work.nodes, async (at) => {
    const name = `node-${at}`;
    await api.send('POST', '/api/v1/nodes', JSON.stringify(nodeOf(name, work)), JSON_TYPE);
    trial.watch(runKubelet(name, await watchPodsOf(name)));
  });
  return trial.measure(
    () => forEachOf(tasksOf(work), (at) => api.send('POST', PODS, encodePod(newPod(`task-${at}`)))),
    () => countRunning(api),
  );
}

function nodeOf(name: string, work: Work): object {
  const { cpu, memoryMb, tasks } = nodeCapacityOf(work);
  const capacity = { cpu: `${cpu}m`, memory: `${memoryMb}Mi`, pods: String(tasks) };
  return { metadata: { name }, status: { capacity, conditions: [{ type: 'Ready', status: 'True' }] } };
}

/** Counts running pods as all pods minus those in other phases, which avoids downloading them. */
async function countRunning(api: KubernetesApi): Promise<number> {
  const count = async (query: string) => {
    const list = await api.send('GET', `${PODS}?${query}`, undefined, JSON_TYPE);
    const { items, metadata } = JSON.parse(list.toString()) as {
      readonly items: readonly object[];
      readonly metadata: { readonly remainingItemCount?: number };
    };
    return items.length + (metadata.remainingItemCount ?? 0);
  };
  return (await count('limit=1')) - (await count('fieldSelector=status.phase!%3DRunning'));
}
