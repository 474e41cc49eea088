/** Tests the aliases for users of docker, kubectl and nomad. */
import { describe, expect, it } from 'vitest';
import { expandAliases, expandCommandAlias, suggestEquivalentCommands } from '../../../src/cli/shared/args/aliases.js';

describe('command aliases', () => {
  it.each([
    ['logs -f web', 'task logs -f web'],
    ['kill web', 'task kill web'],
    ['stop web', 'task kill web'],
    ['run -d -- date', 'task launch -d -- date'],
    ['get tasks', 'task list'],
    ['get nodes -o wide', 'agent list -o wide'],
    ['get agent node-17', 'agent show node-17'],
    ['get quota', 'quota list'],
    ['describe task web', 'task show web'],
    ['describe web', 'task show web'],
    ['ps -q', 'task list --output=name'],
    ['ps -aq --filter x', 'task list --output=name --filter x'],
    ['ps -a', 'task list'],
    ['ps', 'task list'],
    ['tasks -w', 'task list -w'],
    ['tasks --help', 'task --help'],
    ['agents show x', 'agent show x'],
    ['offer ls', 'offer list'],
    ['nodes', 'agent list'],
    ['get pods', 'task list'],
    ['task run -- date', 'task launch -- date'],
    ['task stop web', 'task kill web'],
    ['task inspect web', 'task show web'],
    ['frameworks status jobs', 'framework show jobs'],
    ['agent start m1', 'agent join m1'],
    ['node cordon node-17', 'agent deactivate node-17'],
    ['uncordon node-17', 'agent reactivate node-17'],
    ['-v', '--version'],
    ['version', '--version'],
    ['help logs', 'help task logs'],
    ['exec -it web -- sh', 'task exec -it web -- sh'],
  ])('expands %s to %s', (typed, ours) => {
    expect(expandAliases(typed.split(' '))).toEqual(ours.split(' '));
  });

  it.each([
    'task logs web',
    'master',
    'top',
    'get',
    'get nonsense',
    'delete web',
    'constructor',
    'task constructor',
    'help toString',
    '',
  ])('leaves "%s" unchanged', (typed) => {
    expect(expandAliases(typed.split(' '))).toEqual(typed.split(' '));
  });

  it('suggests the equivalent of a command that mesoctl does not have', () => {
    expect(suggestEquivalentCommands(['delete', 'web'])).toContain('mesoctl task kill TASK');
    expect(suggestEquivalentCommands(['task', 'rm', 'web'])).toEqual(['mesoctl task kill TASK']);
    expect(suggestEquivalentCommands(['toString'])).toBeUndefined();
  });

  it('expands a command alias for shell completion', () => {
    expect(expandCommandAlias(['logs'])).toEqual(['task', 'logs']);
    expect(expandCommandAlias(['tasks'])).toEqual(['tasks']);
  });
});
