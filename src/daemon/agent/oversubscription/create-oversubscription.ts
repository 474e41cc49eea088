/** Creates the components selected by --resource-estimator and --qos-controller. */
import { existsSync } from 'node:fs';
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import { findCgroupHierarchy } from '../../../runtime/cgroups/hierarchy.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { AgentView } from '../core/model/view.js';
import type { AgentEvent } from '../core/protocol.js';
import { createLoadAverageQosController, createPressureQosController, type QosController } from './controllers.js';
import { createFixedEstimator, createIdleResourceEstimator, type ResourceEstimator } from './estimators.js';
import { ResourceUsageReader } from './gauges.js';
import { Oversubscription } from './oversubscription.js';
import type { UsageSamplerOptions } from './usage-sampler.js';

type Config = Pick<
  AgentConfig,
  | 'resourceEstimator'
  | 'qosController'
  | 'oversubscribedResources'
  | 'oversubscribedResourcesIntervalMs'
  | 'qosCorrectionIntervalMinMs'
  | 'qosLoad5Threshold'
  | 'qosLoad15Threshold'
>;

export interface OversubscriptionDeps {
  readonly view: AgentView;
  readonly logger: Logger;
  post(event: AgentEvent): void;
}

/** Throws ISOLATION_MISSING if the flags need pressure stall information and the kernel lacks it. */
export async function openResourceUsageReader(
  { cgroupsRoot, qosController, resourceEstimator }: Config & { readonly cgroupsRoot?: string },
  proc = '/proc',
): Promise<ResourceUsageReader> {
  const flag = resourceEstimator === 'pressure' ? '--resource-estimator' : '--qos-controller';
  const needsPressure = resourceEstimator === 'pressure' || qosController === 'pressure';
  if (needsPressure && !existsSync(`${proc}/pressure/memory`))
    throw new MesoError(
      'ISOLATION_MISSING',
      `${flag}=pressure: this kernel does not provide pressure stall information (PSI)`,
      {
        suggestions: ['boot with psi=1', 'mesoctl doctor'],
      },
    );
  return new ResourceUsageReader({ proc, cgroupsRoot, cgroupMount: (await findCgroupHierarchy())?.mount });
}

export function createOversubscription(
  config: Config,
  gauges: ResourceUsageReader,
  deps: OversubscriptionDeps,
): Oversubscription {
  const options = { clock: systemClock, gauges };
  return new Oversubscription({
    ...deps,
    estimator: estimatorOf(config, options),
    controller: controllerOf(config, options),
    estimateIntervalMs: config.oversubscribedResourcesIntervalMs ?? 0,
    controlIntervalMs: config.qosCorrectionIntervalMinMs ?? 0,
  });
}

function estimatorOf(
  { oversubscribedResources, resourceEstimator }: Config,
  options: UsageSamplerOptions,
): ResourceEstimator | undefined {
  if (resourceEstimator === 'fixed') return createFixedEstimator(oversubscribedResources ?? '');
  return resourceEstimator === 'pressure' ? createIdleResourceEstimator(options, oversubscribedResources) : undefined;
}

function controllerOf(config: Config, options: UsageSamplerOptions): QosController | undefined {
  const { qosController, qosLoad15Threshold: load15Min, qosLoad5Threshold: load5Min } = config;
  if (qosController === 'load') return createLoadAverageQosController(options, { load5Min, load15Min });
  return qosController === 'pressure' ? createPressureQosController(options) : undefined;
}
