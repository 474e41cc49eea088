/** Tests how `app show` and `top` list the members of an app. */
import { expect, test } from 'vitest';
import { appDetailsToJson, describeApp } from '../../../src/cli/workloads/app/show-app.js';
import { withAppVerdict } from '../../../src/services/compat/add-verdicts.js';
import { membersReport } from '../../harness/fake-services.js';
import { schemaErrors } from '../../harness/schemas.js';
import { ServicesDriver } from '../tui/services-driver.js';

const report = withAppVerdict(membersReport(), Date.now());

test('app show lists the members by index, with the leader and its check', () => {
  const text = describeApp(report, Date.now() / 1000);
  expect(text).toMatch(/db-0 .*running(?!.*yes).*\n +db-1 .*yes\n +db-2 .*waiting/);
  expect(text).toMatch(/db-leader leads to db-1\n.*MEMBERS +3\n.*leader +HTTP \/primary +every 1s/s);
});

test('the JSON of app show names the members and the leader', () => {
  const json = JSON.parse(JSON.stringify(appDetailsToJson(report)));
  expect(schemaErrors('app-show', json)).toEqual([]);
  expect(json.instances).toMatchObject([
    { member: 'db-1', leader: true },
    { member: 'db-2', leader: false },
    { member: 'db-0', leader: false },
  ]);
});

test('top lists the members, and marks the leader', () => {
  const driver = new ServicesDriver();
  driver.apps.clear();
  driver.apps.set(report.id, report);
  const frame = driver.press('8 enter').text();
  expect(frame).toMatch(/MEMBER +LEADER.*db-2 +0.*WAITING/s);
  expect(frame).toMatch(/db-1 +yes/);
});
