/** Explains how a volume gets backups. */
import { workloadName } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import { CopyButton } from '../../components/copy.js';
import { useSubscription } from '../../live/hooks.js';
import { manualUrl } from '../../shell/guide-link.js';
import { detailPath, Link } from '../../shell/router.js';
import type { VolumeListRow } from '../../volumes-protocol.js';

const SETTINGS = `RESTIC_REPOSITORY=s3:https://s3.example.com/BUCKET
RESTIC_PASSWORD=a-long-password
AWS_ACCESS_KEY_ID=KEY_ID
AWS_SECRET_ACCESS_KEY=SECRET_KEY`;

export function BackupSetup({ volume: { appId, reference, state } }: { readonly volume: VolumeListRow }) {
  const owner = workloadName(appId ?? '');
  const [group = ''] = owner.split(/[/:]/);
  const canHaveBackups = appId !== undefined && state !== 'orphaned';
  const isProject = useSubscription(canHaveBackups ? { part: 'project', project: group } : undefined)?.found != null;
  if (!canHaveBackups)
    return (
      <p>
        Only the volumes that apps use are backed up. To keep a copy of this one, run{' '}
        <code>{sh`mesoctl volume export ${reference} FILE`}</code>
      </p>
    );
  const editor = isProject
    ? `${detailPath('projects', group)}/edit?view=definition`
    : `${detailPath('apps', owner)}/edit`;
  const secret = `${group}/backup`;
  const key = `backup: {secret: ${secret}, cron: "0 3 * * *", keep: {daily: 7, weekly: 4}}`;
  return (
    <div className="backup-setup">
      <p>This volume is not backed up. To save it to an S3 bucket every night:</p>
      <ol>
        <li>
          In <Link to="/secrets">Secrets</Link>, store these settings with your own values as <code>{secret}</code>.
          Keep a copy outside the cluster, because nothing can be restored without the password.
          <Snippet text={SETTINGS} />
        </li>
        <li>
          <Link to={editor}>Edit {isProject ? group : owner}</Link>, and add this key at the top level. It restarts
          nothing.
          <Snippet text={key} />
          {isProject && (
            <>
              In a Compose file, the key belongs below the top-level key <code>x-mesoctl</code>.
            </>
          )}
        </li>
        <li>Return here, and make the first backup.</li>
      </ol>
      <p>
        The agents need restic. See the guide{' '}
        <a href={manualUrl('operate/backups')} target="_blank" rel="noreferrer">
          Back up volumes
        </a>
        .
      </p>
    </div>
  );
}

function Snippet({ text }: { readonly text: string }) {
  return (
    <div className="snippet">
      <pre>{text}</pre>
      <CopyButton text={text} />
    </div>
  );
}
