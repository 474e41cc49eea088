/** Extension API calls of the masters' image store (docs/reference/extension-api.md#pushed-images). */
import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import type { Exchange } from '../../../../http/exchange.js';
import { quotedExcerpt } from '../../../../wire/decode-error.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { SERVICES_NAMESPACE } from '../../../../wire/validation/store-call.js';
import { listClusterImages } from '../../core/cluster-images.js';
import { imageIdOf } from '../../images/image-records.js';
import { proposalErrorToRejection } from '../../registry/registry-result.js';
import type { MasterHandlerContext } from '../handler-context.js';
import { requireLeader } from '../leader-only.js';

const TASKS_PER_TIME_SLICE = 2_000;

export function isImageCall({ type }: api.Call): boolean {
  return type === 'PUSH_IMAGE' || type === 'LIST_IMAGES' || type === 'PRUNE_IMAGES';
}

/**
 * Handles an image call. `context` must be unfiltered, because pruning also respects the tasks that the caller cannot
 * see.
 */
export async function handleImageCall(context: MasterHandlerContext, call: api.Call, exchange: Exchange) {
  return requireLeader(context, exchange) ? answer(context, call, exchange).catch(proposalErrorToRejection) : undefined;
}

async function answer(
  context: MasterHandlerContext,
  call: api.Call,
  exchange: Exchange,
): Promise<api.Response | Rejection> {
  const { list_images = {}, prune_images = {}, push_image, type } = call;
  const { caller } = exchange;
  if (type === 'PUSH_IMAGE' && push_image !== undefined) {
    const result = await context.images.push(push_image, caller);
    if (isRejection(result))
      return reject(result.code, `cannot push ${quotedExcerpt(push_image.name)}: ${result.message}`);
    if (result.image) exchange.extendAuditLine({ object: imageIdOf(result.image), roles: result.image.roles });
    return { type, push_image: result };
  }
  if (type === 'LIST_IMAGES') {
    const images = await context.images.list(list_images, caller);
    if (list_images.name !== undefined || images.length === 0) return { type, images };
    const tasks = await countTasksByImage(context);
    return { type, images: images.map((image) => ({ ...image, tasks: tasks.get(imageIdOf(image)) ?? 0 })) };
  }
  if (context.view().recoveredAgents.size > 0)
    return reject(
      'conflict',
      'cannot delete images: some agents have not reported their tasks to the new leader. Retry later',
    );
  if (
    prune_images.assumes_no_scheduler &&
    (await context.store.clientNamespaces()).some(({ name }) => name === SERVICES_NAMESPACE)
  )
    return reject(
      'conflict',
      'cannot delete images: the scheduler, which knows the images of apps and jobs, is not running. Retry when it runs',
    );
  const keep = [...(prune_images.keep ?? []), ...(await countTasksByImage(context)).keys()];
  const images = await context.images.prune({ ...prune_images, keep }, caller);
  return isRejection(images) ? images : { type, images };
}

async function countTasksByImage(context: MasterHandlerContext): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  const add = (container: mesos.ContainerInfo | undefined) => {
    const images = listClusterImages(container).flatMap((name) => context.images.catalog.find(name) ?? []);
    for (const id of images.map(imageIdOf)) counts.set(id, (counts.get(id) ?? 0) + 1);
  };
  let visited = 0;
  for (const { executors, tasks, unreachableTasks } of [...context.view().frameworks.values()]) {
    for (const { info } of executors) add(info.container);
    for (const task of [...tasks.values(), ...unreachableTasks.values()]) {
      add(task.message.container);
      if (++visited % TASKS_PER_TIME_SLICE === 0) await new Promise(setImmediate);
    }
  }
  return counts;
}
