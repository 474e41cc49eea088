/** The part of the web UI protocol (`protocol.ts`) that changes projects. Types only. */
import type { ProjectChange } from '../fields/services/service-rows.js';

export type ProjectRequest = {
  readonly ask: 'changeProject';
  readonly project: string;
  readonly change: ProjectChange;
};

export interface ProjectResponses {
  readonly changeProject: Readonly<Record<string, never>>;
}
