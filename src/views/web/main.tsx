/** Entry point of the web UI: loads styles, redirects legacy Mesos links and renders the application shell. */
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import './style/tokens.css';
import './style/base.css';
import './style/shell.css';
import './style/parts.css';
import './style/table.css';
import './style/charts.css';
import { finishSso } from './live/sso.js';
import { navigate, pathOfMesosUiLink } from './shell/router.js';
import { AppShell } from './shell/shell.js';

const wanted = pathOfMesosUiLink(location.hash);
if (wanted !== undefined) navigate(wanted, true);

const signingIn = finishSso();
if (signingIn === undefined) render();
else void signingIn.then(render);

function render(): void {
  const root = document.getElementById('app');
  if (root !== null)
    createRoot(root).render(
      <StrictMode>
        <AppShell />
      </StrictMode>,
    );
}
