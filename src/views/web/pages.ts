/** Maps each route to its page component. Pages that are loaded on demand do not add to the overview's download. */

import type { ComponentType } from 'react';
import Agent from './pages/agent.js';
import Agents from './pages/agents.js';
import App from './pages/app.js';
import Apps from './pages/apps.js';
import Events from './pages/events.js';
import Framework from './pages/framework.js';
import Frameworks from './pages/frameworks.js';
import Job from './pages/job.js';
import Jobs from './pages/jobs.js';
import Maintenance from './pages/maintenance.js';
import Masters from './pages/masters.js';
import Offers from './pages/offers.js';
import Overview from './pages/overview.js';
import Project from './pages/project.js';
import Projects from './pages/projects.js';
import Role from './pages/role.js';
import Roles from './pages/roles.js';
import Routes from './pages/routes.js';
import Secret from './pages/secret.js';
import Secrets from './pages/secrets.js';
import Task from './pages/task.js';
import Tasks from './pages/tasks.js';
import Usage from './pages/usage.js';
import Volumes from './pages/volumes.js';
import type { PagePath, PageProps } from './routes.js';
import { loadOnDemand } from './shell/on-demand.js';

const AppEditor = loadOnDemand(async () => ({ default: (await import('./pages/editor.js')).AppEditor }));
const JobEditor = loadOnDemand(async () => ({ default: (await import('./pages/editor.js')).JobEditor }));
const ProjectEditor = loadOnDemand<PageProps>(() => import('./pages/project-editor.js'));

export const PAGES: Readonly<Record<PagePath, ComponentType<PageProps>>> = {
  '/': Overview,
  '/apps': Apps,
  '/projects': Projects,
  '/projects/:project': Project,
  '/projects/:project/edit': ProjectEditor,
  '/new-project': ProjectEditor,
  '/apps/:app': App,
  '/apps/:app/edit': AppEditor,
  '/new-app': AppEditor,
  '/jobs': Jobs,
  '/jobs/:job': Job,
  '/jobs/:job/edit': JobEditor,
  '/new-job': JobEditor,
  '/routes': Routes,
  '/secrets': Secrets,
  '/secrets/:secret': Secret,
  '/volumes': Volumes,
  '/volumes/:volume': loadOnDemand<PageProps>(() => import('./pages/volume.js')),
  '/tasks': Tasks,
  '/tasks/:framework/:task': Task,
  '/frameworks': Frameworks,
  '/frameworks/:framework': Framework,
  '/agents': Agents,
  '/agents/:agent': Agent,
  '/offers': Offers,
  '/roles': Roles,
  '/roles/:role': Role,
  '/usage': Usage,
  '/maintenance': Maintenance,
  '/masters': Masters,
  '/events': Events,
  '/accounts': loadOnDemand<PageProps>(() => import('./pages/access/accounts.js')),
  '/teams': loadOnDemand<PageProps>(() => import('./pages/access/teams.js')),
  '/tokens': loadOnDemand<PageProps>(() => import('./pages/access/tokens.js')),
  '/notifications': loadOnDemand<PageProps>(() => import('./pages/access/receivers.js')),
};
