export type { ApplyResponse, ChangeResponse, PlanResponse, RunRequest } from '../../../src/services/api/changes.js';
export type { ProjectResource, ProjectSummary, ReleaseResource } from '../../../src/services/api/projects.js';
export type {
  AppResource,
  AppSummary,
  EventPage,
  InfoResource,
  JobResource,
  JobSummary,
  RunResource,
  RunSummary,
  TaskResource,
  VolumeResource,
} from '../../../src/services/api/resources.js';
