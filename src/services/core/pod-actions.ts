/** Steps of deployments as Marathon writes them: it has words of their own for pods. */
import type { Deployment } from './model.js';
import type { ServicesView } from './view.js';

type Step = Deployment['steps'][number];

/** Of an id in a deployment; one that is gone by now was there before it. */
export function isPodIn({ apps }: Pick<ServicesView, 'apps'>, { original }: Pick<Deployment, 'original'>) {
  return (id: string): boolean => (apps.get(id) ?? original[id])?.spec.pod !== undefined;
}

export function writeAction({ action, app }: Step[number], isPod: (id: string) => boolean): object {
  return isPod(app) ? { action: action.replace('Application', 'Pod'), pod: app } : { action, app };
}

export function writeStep(step: Step, isPod: (id: string) => boolean): { readonly actions: readonly object[] } {
  return { actions: step.map((action) => writeAction(action, isPod)) };
}
