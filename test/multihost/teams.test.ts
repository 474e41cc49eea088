/**
 * Teams on one secured cluster of four hosts (cluster.ts). Each group of steps creates its own teams, so that it can run
 * alone with -t.
 */
import { afterAll, beforeAll, describe } from 'vitest';
import { TeamCluster } from './team-cluster.js';
import { declareMemberSteps } from './team-member-steps.js';
import { declarePolicySteps } from './team-policy-steps.js';

let cluster: TeamCluster;

beforeAll(async () => {
  cluster = new TeamCluster({ masters: 1 });
  await cluster.start();
}, 600_000);

afterAll(() => cluster?.stop());

describe('the policy of a team', () => declarePolicySteps(() => cluster));
describe('team files and members', () => declareMemberSteps(() => cluster));
