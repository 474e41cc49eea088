/** Serializes deployment steps in Marathon's format, which has separate action names for pods. */
import type { Deployment } from '../model/records.js';
import type { ServicesView } from '../model/view.js';

type Step = Deployment['steps'][number];

/** Returns a predicate for whether an id in the deployment is a pod. Deleted ids are looked up in `original`. */
export function createIsPodPredicate({ apps }: Pick<ServicesView, 'apps'>, { original }: Pick<Deployment, 'original'>) {
  return (id: string): boolean => (apps.get(id) ?? original[id])?.spec.pod !== undefined;
}

export function deploymentActionToJson({ action, app }: Step[number], isPod: (id: string) => boolean): object {
  return isPod(app) ? { action: action.replace('Application', 'Pod'), pod: app } : { action, app };
}

export function deploymentStepToJson(
  step: Step,
  isPod: (id: string) => boolean,
): { readonly actions: readonly object[] } {
  return { actions: step.map((action) => deploymentActionToJson(action, isPod)) };
}
