/** Serves the page of teams. */
import { z } from 'zod';
import type { Team } from '../../../../wire/gen/mesoctl-teams.js';
import { mapSorted, toTeamDocument } from '../../../fields/access/team-document.js';
import { editOfNewTeam, editOfTeam } from '../../../operations/access/team-edits.js';
import {
  checkTeamDeletion,
  editTeam,
  fetchTeams,
  removeTeam,
  reportStoredTeam,
  type TeamEditor,
} from '../../../operations/access/teams.js';
import type { TeamRow, TeamSettings } from '../../../web/access-protocol.js';
import * as field from '../../read-message.js';
import { defineRequest } from '../../request-handler.js';
import type { BrowserClientContext } from '../../subscriptions/subscription.js';
import { filterRows } from '../cluster-access.js';
import { accessSessionOf, isSecured } from './session.js';

const list = field.names.optional();
const settings = {
  name: field.text,
  force: z.boolean(),
  member: list,
  viewer: list,
  domain: list,
  guarantee: list,
  limit: list,
};

export const TEAM_REQUESTS = [
  defineRequest('listTeams', { text: field.text }, async (context, { text }) => {
    if (!isSecured(context)) return null;
    const teams = await fetchTeams(accessSessionOf(context));
    return filterRows(Array.from(teams.values(), toRow), ['key', 'operators', 'viewers', 'domains'], text);
  }),
  defineRequest('createTeam', settings, (context, request) =>
    store(context, request, editOfNewTeam(request.name, request)),
  ),
  defineRequest('changeTeam', { ...settings, remove: list, removeDomain: list }, (context, request) =>
    store(context, request, editOfTeam(request.name, request)),
  ),
  defineRequest('checkTeamDeletion', { name: field.text }, async (context, { name }) => {
    await checkTeamDeletion(name, accessSessionOf(context));
    return {};
  }),
  defineRequest('deleteTeam', { name: field.text }, async (context, { name }) => {
    const session = accessSessionOf(context);
    await checkTeamDeletion(name, session);
    await removeTeam(name, session);
    return session.outcome(`Deleted team ${name}.`);
  }),
];

async function store(context: BrowserClientContext, { force, name }: TeamSettings, edit: TeamEditor): Promise<string> {
  const session = accessSessionOf(context);
  const stored = await editTeam(name, edit, { force, dryRun: false }, session);
  reportStoredTeam(stored, session, (account) =>
    session.note(
      `The account ${account} now gets its rights from teams. If it is new, set its password under Accounts.`,
    ),
  );
  return session.outcome(`${stored.before.has(name) ? 'Updated' : 'Created'} team ${name}.`);
}

function toRow(team: Team): TeamRow {
  const { domains = [], members, quota } = toTeamDocument(team);
  return {
    key: team.name,
    severity: 'normal',
    operators: members?.operate ?? [],
    viewers: members?.view ?? [],
    domains,
    limit: mapSorted(quota?.limit ?? {}, String),
    guarantee: mapSorted(quota?.guarantee ?? {}, String),
  };
}
