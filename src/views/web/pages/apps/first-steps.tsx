/** The ways to deploy a first workload, for the overview and the app list of an empty cluster. */
import './first-steps.css';
import { EXAMPLE_APP_COMMAND } from '../../../fields/services/headlines.js';
import { ForOperators, usePermissionDeniedReason } from '../../shell/account.js';
import { Link } from '../../shell/router.js';

const STEPS = [
  { path: '/new-app', title: 'Deploy an image', about: 'Run one container, and give it a URL.' },
  {
    path: '/new-project',
    title: 'Deploy a Compose file',
    about: 'Run several services, such as a site and its database.',
  },
  { path: '/new-job', title: 'Submit a job', about: 'Run a command once, or on a schedule.' },
] as const;

export function FirstSteps() {
  if (usePermissionDeniedReason() !== '')
    return <p className="hint">Your account may only view. Apps and jobs appear here once an operator deploys them.</p>;
  return (
    <>
      <ul className="first-steps">
        {STEPS.map(({ about, path, title }) => (
          <li key={path}>
            <Link to={path}>
              <strong>{title}</strong> <span>{about}</span>
            </Link>
          </li>
        ))}
      </ul>
      <p className="hint">
        Or try a command: <code className="copy">{EXAMPLE_APP_COMMAND}</code>
      </p>
    </>
  );
}

/** The same entry points as page actions. */
export function DeployLinks() {
  return (
    <ForOperators>
      <Link className="btn" to="/new-app">
        New app
      </Link>
      <Link className="btn" to="/new-project">
        New project
      </Link>
      <Link className="btn" to="/new-job">
        New job
      </Link>
    </ForOperators>
  );
}
