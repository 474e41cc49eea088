/**
 * Redacts secret values from messages, leaving the Secret itself as a marker. A message without secrets is returned as
 * the same object, at almost no cost. Pure.
 */
import type * as mesos from './gen/mesos.js';
import { mapSecrets } from './map-secrets.js';

export function redactContainerSecrets<T extends mesos.ContainerInfo | undefined>(container: T): T {
  return container === undefined ? container : mapSecrets({ container }, hide).container;
}

export function redactCommandSecrets<T extends mesos.CommandInfo | undefined>(command: T): T {
  return command === undefined ? command : mapSecrets({ command }, hide).command;
}

export function redactHealthCheckSecrets<T extends mesos.HealthCheck | undefined>(check: T): T {
  return check === undefined ? check : mapSecrets({ health_check: check }, hide).health_check;
}

export function redactExecutorSecrets(executor: mesos.ExecutorInfo): mesos.ExecutorInfo {
  return mapSecrets(executor, hide);
}

function hide(secret: mesos.Secret): mesos.Secret {
  return secret.value === undefined ? secret : { ...secret, value: undefined };
}
