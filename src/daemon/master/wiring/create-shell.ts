/** Builds the master's shell, and connects the components that follow leadership changes to it. */

import { systemClock } from '../../../base/system/clock.js';
import { readProductVersion } from '../../../base/system/product-version.js';
import { countDeferredReads } from '../../../base/system/read-throttle.js';
import { removeListenerLimit } from '../../../base/system/shared-signal.js';
import type { Auditor } from '../../../http/audit/auditor.js';
import { SCHEDULER_LEASE } from '../../../wire/validation/store-call.js';
import { buildListenerTlsSettings, buildMasterTlsTrust } from '../../auth/nodes/operator-tls.js';
import { LogVerbosityController } from '../../http/verbosity.js';
import type { LibprocessTransport } from '../../libprocess/transport.js';
import { readTeams } from '../accounts/account-records.js';
import { readDeletedAccounts } from '../accounts/name-reuse.js';
import { TeamRecords } from '../accounts/team-records.js';
import type { MasterView } from '../core/model/view.js';
import type { MasterEvent } from '../core/protocol.js';
import { ImageStore } from '../images/image-store.js';
import { exposeLimits } from '../metrics/expose-limits.js';
import type { MetricSources } from '../metrics/master-metrics.js';
import { MasterMetrics } from '../metrics/master-metrics.js';
import { SILENCE_RECORDS } from '../notifications/silence-records.js';
import { MasterReadings } from '../problems/master-readings.js';
import { ProblemTracker } from '../problems/problem-tracker.js';
import { DriverVolumeRecords } from '../registry/driver-volume-records.js';
import type { MasterRequestOptions } from '../registry/master-request.js';
import type { RaftRegistry } from '../registry/raft-registry.js';
import { readRunLimits } from '../registry/run-limit-records.js';
import { SecretStore } from '../secrets/secret-store.js';
import { SingleSignOn } from '../sso/single-sign-on.js';
import { storeLimits } from '../store/limits.js';
import { StoreService } from '../store/store-service.js';
import { addRelayMetrics } from '../term/agent-relay.js';
import { createTerm, type TermDeps } from '../term/create-term.js';
import { formatMasterApiAddress } from '../term/identity.js';
import { MasterShell } from '../term/master-shell.js';
import type { MasterTerm } from '../term/master-term.js';
import type { MasterComponents } from './components.js';
import { createIncidentReporting } from './incident-reporting.js';

export function createShell(
  master: MasterComponents,
  registry: RaftRegistry,
  given: Pick<TermDeps, 'acceptedCount' | 'allocatorOptions' | 'bound' | 'secured'>,
  {
    auditor,
    transport,
  }: { readonly auditor: Auditor | undefined; readonly transport: LibprocessTransport | undefined },
): MasterShell {
  const { config, logger, options, tls } = master.context;
  const { secured } = given;
  const metrics = new MasterMetrics(systemClock, config);
  const store = new StoreService({ clock: systemClock, registry, limits: storeLimits(config.storeLimitBytes) });
  const secrets: SecretStore = new SecretStore({
    clock: systemClock,
    logger,
    registry,
    approver: master.approver,
    cas: secured,
    onChange: (changes) => shell.handlerContext.post({ kind: 'secrets-changed', changes }),
  });
  secured?.caManager.beforeRetiring(() => secrets.rotation.complete());
  const sso =
    secured &&
    new SingleSignOn({
      auditor,
      clock: systemClock,
      logger,
      records: registry.records,
      sealed: secrets.sealed,
      readBarrier: () => registry.readBarrier(),
    });
  const problemsEvent: MasterEvent = { kind: 'problems', list: (viewer) => problems.list(viewer) };
  const problems: ProblemTracker = new ProblemTracker({
    clock: systemClock,
    logger,
    view: () => shell.handlerContext.view(),
    members: async () => (await registry.members()).members,
    readings: (members) => readings.collect(members),
    leaseToken: async () => {
      const lease = await store.holderOf(SCHEDULER_LEASE);
      return lease && Number(lease.token);
    },
    silences: () => SILENCE_RECORDS.all(registry.records),
    onChange: () => shell.handlerContext.post(problemsEvent),
  });
  const toMasters: MasterRequestOptions = {
    signal: removeListenerLimit(master.context.lifecycle.signal),
    trust: secured
      ? { role: 'master', keys: secured.keys.ring, plainToo: master.context.security === 'optional' }
      : buildMasterTlsTrust(tls),
  };
  const images = new ImageStore({
    clock: systemClock,
    config,
    logger,
    registry,
    approver: master.approver,
    ...toMasters,
  });
  const readings: MasterReadings = new MasterReadings({
    ...toMasters,
    clock: systemClock,
    config,
    logger,
    secured,
    readRecords: () => [
      ...images.readLimits(),
      ...secrets.readLimits(),
      ...(sso?.refresher.readLimits() ?? []),
      ...(secured?.readLimits(shell.handlerContext.view().agents.values()) ?? []),
    ],
  });
  const driverVolumes = secured && new DriverVolumeRecords(registry.records);
  const onInvalidCall = () => metrics.countInvalidSchedulerCall();
  const parts: TermDeps = {
    ...given,
    config,
    logger,
    options,
    metrics,
    registry: metrics.measureRegistry(registry),
    lineage: registry.lineage,
    usageStore: store.internal,
    members: () => registry.members(),
    masterAuthenticator: master.context.masterAuthenticator,
    drivers: transport && {
      transport,
      auditor,
      onInvalidCall,
      onAuthenticate: () => metrics.countAuthentication(),
      records: registry.records,
      allowedTransports: {
        port: buildListenerTlsSettings(tls, secured?.cluster),
        allowsAnyAddress: !config.requirePeerAddressIpMatch,
      },
      hasOtherMasters: () => registry.ensembleSize > 1,
    },
    auditor,
    approver: master.approver,
    secrets: secrets.reader,
    images: images.catalog,
    driverVolumes,
    teamPlanner: secured && new TeamRecords(registry.records),
    responseCache: master.responseCache,
    visibilityFilters: master.visibilityFilters,
    startedAt: master.startedAt,
    onFatal: (error) => master.onFatal(error),
  };
  const reporting = createIncidentReporting(master, { problems, registry, secrets, store }, () => shell.handlerContext);
  const shell: MasterShell = new MasterShell({
    createTerm: (owner) => createTerm(owner, parts),
    handlerContext: {
      ...reporting,
      config,
      clock: systemClock,
      registry,
      store,
      approver: master.approver,
      secrets,
      problems,
      readings,
      driverVolumes,
      images,
      sso,
      accountServices: secured?.accountServices,
      nodes: secured && {
        keys: secured.keys,
        issuer: secured.issuer,
        caManager: secured.caManager,
        openClients: master.context.masterAuthenticator.openClients,
      },
      productVersion: readProductVersion(),
      files: master.files,
      verbosity: new LogVerbosityController(logger, config.logLevel),
      responseCache: master.responseCache,
      visibilityFilters: master.visibilityFilters,
      onInvalidSchedulerCall: onInvalidCall,
      snapshotSavedAt: () => metrics.snapshotSavedAt,
      onSnapshotSaved: () => metrics.onSnapshotSaved(),
    },
    metrics: (term, visible) => metrics.collect(metricSourcesOf(term, registry, { secrets, store }, visible)),
    expose: (term, into, visible) => {
      master.announcer?.expose(into);
      if (master.relay !== undefined) addRelayMetrics(into, master.relay.counts());
      if (visible === undefined && problems.readings.length > 0) exposeLimits(into, problems.readings);
      return metrics.expose(metricSourcesOf(term, registry, { secrets, store }, visible), into);
    },
    electionEvents: () => [
      { kind: 'whitelist', hostnames: master.whitelist },
      preemptibleRolesEvent(registry),
      teamsEvent(registry),
      runLimitsEvent(registry),
      problemsEvent,
    ],
    onLeadership: (leadership) => {
      master.announcer?.onLeadership(leadership, shell.masterInfo);
      master.relay?.onLeadership(leadership.kind);
      master.context.masterAuthenticator.freshness.onLeadership(leadership.kind !== 'none');
      reporting.history.onLeadership(leadership.kind);
      metrics.onLeadership(leadership.kind);
      store.onLeadership(leadership.kind === 'leading');
      secrets.onLeadership(leadership.kind === 'leading');
      readings.clear();
      problems.onLeadership(leadership.kind === 'leading');
      images.onLeadership(leadership.kind === 'leading' || leadership.kind === 'following');
      sso?.onLeadership(leadership.kind === 'leading');
      master.onLeadership(leadership);
      if (leadership.kind === 'leading') {
        void given.secured?.clusterIds.add(leadership.clusterId);
        given.secured?.onLeader(undefined, shell.masterInfo.address?.ip ?? '');
      } else if (leadership.kind === 'following')
        given.secured?.onLeader(formatMasterApiAddress(leadership.leader), '');
    },
  });
  registry.records.onChange((changed) => {
    if (changed.some(({ kind }) => kind === 'preemptible-role'))
      shell.handlerContext.post(preemptibleRolesEvent(registry));
    if (changed.some(({ kind }) => kind === 'team')) shell.handlerContext.post(teamsEvent(registry));
    if (changed.some(({ kind }) => kind === 'run-limits' || kind === 'deleted-user'))
      shell.handlerContext.post(runLimitsEvent(registry));
  });
  return shell;
}

function runLimitsEvent({ records }: RaftRegistry): MasterEvent {
  return { kind: 'run-limits', limits: readRunLimits(records), deletedAccounts: readDeletedAccounts(records) };
}

function teamsEvent({ records }: RaftRegistry): MasterEvent {
  return { kind: 'teams', teams: readTeams(records) };
}

function preemptibleRolesEvent({ records }: RaftRegistry): MasterEvent {
  return { kind: 'preemptible-roles', roles: new Set(records.all('preemptible-role').keys()) };
}

/** `visible` is the filtered view of a caller that may not see the whole cluster. */
function metricSourcesOf(
  { core, loop, pending }: MasterTerm,
  registry: RaftRegistry,
  { secrets, store }: { readonly secrets: SecretStore; readonly store: StoreService },
  visible?: MasterView,
): MetricSources {
  return {
    view: visible ?? core.view,
    queueLength: loop.queueLength + countDeferredReads(),
    pendingRequests: pending.size,
    ensembleSize: registry.ensembleSize,
    members: () => registry.members(),
    secrets: () => secrets.reader.usage(),
    // Hide namespaces from restricted callers: they have no role to filter by, and their names reveal which frameworks
    // exist.
    namespaces: async () => (visible ? [] : store.clientNamespaces()),
  };
}
