/**
 * The subset of Kubernetes' protobuf needed to create pods and mark them running. Field numbers follow generated.proto
 * of k8s.io/api and k8s.io/apimachinery. An object is encoded as four magic bytes and an envelope that names its kind.
 */
import protobuf from 'protobufjs';
import { TASK } from './work.js';

const { root } = protobuf.parse(`
  syntax = "proto3";
  message Envelope { Kind kind = 1; bytes raw = 2; }
  message Kind { string apiVersion = 1; string kind = 2; }
  message WatchEvent { string type = 1; Raw object = 2; }
  message Raw { bytes raw = 1; }
  // What a kubelet gives back as it came stays bytes.
  message Pod { bytes metadata = 1; bytes spec = 2; PodStatus status = 3; }
  message Metadata { string name = 1; }
  message PodSpec { repeated Container containers = 2; }
  message Container { string name = 1; string image = 2; Resources resources = 8; }
  message Resources { map<string, Quantity> requests = 2; }
  message Quantity { string text = 1; }
  message PodStatus { string phase = 1; repeated bytes conditions = 2; string qosClass = 9; }
`);
const [Envelope, Metadata, Pod, PodSpec, WatchEvent] = ['Envelope', 'Metadata', 'Pod', 'PodSpec', 'WatchEvent'].map(
  (name) => root.lookupType(name),
) as [protobuf.Type, protobuf.Type, protobuf.Type, protobuf.Type, protobuf.Type];

export const PROTOBUF = 'application/vnd.kubernetes.protobuf';
const MAGIC = Buffer.from('k8s\0');
const LENGTH_BYTES = 4;

export interface Pod {
  readonly metadata: Uint8Array;
  readonly spec: Uint8Array;
  readonly status?: { readonly phase: string };
}

const requests = { cpu: { text: `${TASK.cpu}m` }, memory: { text: `${TASK.memoryMb}Mi` } };
const SPEC = PodSpec.encode({ containers: [{ name: 'task', image: 'task', resources: { requests } }] }).finish();

function decode<T>(type: protobuf.Type, bytes: Uint8Array): T {
  return type.decode(bytes) as T;
}

export function newPod(name: string): Pod {
  return { metadata: Metadata.encode({ name }).finish(), spec: SPEC };
}

export function nameOf(pod: Pod): string {
  return decode<{ name: string }>(Metadata, pod.metadata).name;
}

export function encodePod(pod: Pod): Buffer {
  const envelope = { kind: { apiVersion: 'v1', kind: 'Pod' }, raw: Pod.encode(pod).finish() };
  return Buffer.concat([MAGIC, Envelope.encode(envelope).finish()]);
}

/** Yields the pods from a watch stream of length-prefixed events. */
export async function* podsOf(watch: AsyncIterable<Buffer>): AsyncGenerator<Pod> {
  let rest = Buffer.alloc(0);
  for await (const chunk of watch) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= LENGTH_BYTES) {
      const end = LENGTH_BYTES + rest.readUInt32BE();
      if (rest.length < end) break;
      const event = decode<{ type: string; object: { raw: Buffer } }>(WatchEvent, rest.subarray(LENGTH_BYTES, end));
      rest = rest.subarray(end);
      const { raw } = decode<{ raw: Buffer }>(Envelope, event.object.raw.subarray(MAGIC.length));
      if (event.type === 'ERROR') throw new Error(`a watch has failed: ${raw.toString()}`);
      yield decode<Pod>(Pod, raw);
    }
  }
}
