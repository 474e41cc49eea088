/** Creates the subscription that a browser client requested. */

import { AgentMap } from './agent-map.js';
import { appPart, appsPart } from './apps-part.js';
import { maintenancePart, mastersPart } from './cluster-questions.js';
import { daemonLogPart } from './daemon-log.js';
import { EventWindow } from './event-window.js';
import { jobPart, jobsPart } from './jobs-part.js';
import type { LivePart, TabWorld } from './live-part.js';
import { clusterPart, followModel, historyPart, totalsPart } from './model-parts.js';
import { OneThing } from './one-thing.js';
import { problemsPart } from './problems-part.js';
import type { KnownPart } from './read-message.js';
import { TableWindow } from './table-window.js';
import { logPart, usagePart } from './task-parts.js';

export function createPart(world: TabWorld, request: KnownPart): LivePart {
  const { model } = world;
  switch (request.part) {
    case 'cluster':
      return followModel(model, () => clusterPart(world));
    case 'totals':
      return followModel(model, () => totalsPart(model));
    case 'history':
      return followModel(model, () => historyPart(model));
    case 'problems':
      return problemsPart(world, request.count);
    case 'events':
      return new EventWindow(model, request);
    case 'table':
      return new TableWindow(world, request.table, request);
    case 'thing':
      return new OneThing(model, request.table, request.key);
    case 'map':
      return new AgentMap(world, request);
    case 'log':
      return logPart(world, request);
    case 'daemonLog':
      return daemonLogPart(world, request);
    case 'usage':
      return usagePart(world, request);
    case 'masters':
      return mastersPart(world);
    case 'maintenance':
      return maintenancePart(world);
    case 'apps':
      return appsPart(world, request);
    case 'app':
      return appPart(world, request);
    case 'jobs':
      return jobsPart(world);
    case 'job':
      return jobPart(world, request);
  }
}
