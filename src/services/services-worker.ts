/**
 * Entry point of the services subprocess of a master. Settings, credentials and commands arrive over IPC. It exits when
 * the master does. It also exits on a fatal error, and the master then restarts it.
 */
import { assert } from '../base/assert.js';
import { getErrorMessage, MesoError } from '../base/error.js';
import { tuneGcAsHeapGrows } from '../base/system/gc-tuning.js';
import type { Logger, LogLevel } from '../base/system/logger.js';
import { scheduleStartupCollection } from '../base/system/startup-garbage.js';
import type { Access } from '../client/access.js';
import { AutoRenewingAccess, type ExpiringAuthorization } from '../client/renewed-access.js';
import type { MessageFromServices, MessageToServices, ServicesSettings } from '../client/services-channel.js';
import { KeyRing } from '../net/key-ring.js';
import type { TlsListenerConfig } from '../net/secure-port.js';
import type { CertificateAndKey } from '../net/tls-context.js';
import { ChannelAccessControl } from './auth/channel-access-control.js';
import { type ServicesHandle, startServices } from './main.js';
import { createServicesDeps } from './parts.js';
import { pauseGraceMs } from './shell/heap-size.js';

const RANK: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3, silent: 4 };

/** Pending ticket requests by request number. */
const tickets = new Map<number, (ticket: ExpiringAuthorization | { readonly error: string }) => void>();
const certificateListeners = new Set<(next: CertificateAndKey) => void>();
let lastTicket = 0;
let ring: KeyRing | undefined;
let accessControl: ChannelAccessControl | undefined;
let starting: Promise<ServicesHandle> | undefined;

assert(process.send !== undefined, 'the services process must have an IPC channel to its master');
process.title = 'mesoctl-services';
process.once('disconnect', () => process.exit(0));
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => void stop());
process.on('message', (message: MessageToServices) => handleMessage(message));
sendToMaster({ kind: 'ready' });

function handleMessage(message: MessageToServices): void {
  switch (message.kind) {
    case 'start':
      tuneGcAsHeapGrows();
      starting = start(message.settings);
      starting.then(({ ended }) => ended).then(() => process.exit(0), fail);
      return;
    case 'ping':
      sendToMaster({ kind: 'pong', graceMs: pauseGraceMs() });
      return;
    case 'ticket':
      tickets.get(message.number)?.(message.ticket);
      tickets.delete(message.number);
      return;
    case 'authenticated':
    case 'accounts-changed':
      accessControl?.receive(message);
      return;
    case 'identity':
      ring?.replace(message.identity);
      return;
    case 'shown':
      for (const listener of certificateListeners) listener(message.certificate);
      return;
    case 'stop':
      void stop();
  }
}

async function start(settings: ServicesSettings): Promise<ServicesHandle> {
  const { dnsPort, isSecured, logLevel, master, tls } = settings;
  const logger = createChannelLogger(logLevel);
  ring = tls?.identity && new KeyRing(tls.identity);
  const access = isSecured ? accessByMaster(ring) : undefined;
  const secure: TlsListenerConfig | undefined = tls && { ...tls, keys: ring, onCertificateChange };
  const dns = dnsPort === undefined ? undefined : { port: dnsPort, waitsForPort: true };
  const options = { ...settings, masters: [master], access, dns, secure, isSecure: secure !== undefined, logger };
  accessControl = new ChannelAccessControl(settings.accessControl, sendToMaster);
  const services = await startServices({ ...options, ...createServicesDeps({ ...options, accessControl }) });
  sendToMaster({ kind: 'serving', url: services.url });
  scheduleStartupCollection();
  return services;
}

async function stop(): Promise<void> {
  const services = await starting?.catch(() => undefined);
  await services?.stop();
  process.exit(0);
}

function fail(error: unknown): void {
  const { code, stack } = error as NodeJS.ErrnoException;
  const isInternal = !(error instanceof MesoError) || error.code === 'INTERNAL';
  const fields = { error: getErrorMessage(error), code, stack: isInternal ? stack : undefined };
  // Exit only after the message has been sent.
  process.send?.({ kind: 'log', level: 'error', fields, message: 'services scheduler failed; exiting' }, () =>
    process.exit(1),
  );
}

function accessByMaster(keys: KeyRing | undefined): Access {
  const { authorization, refresh, renew } = new AutoRenewingAccess(undefined, requestTicket);
  return {
    get authorities() {
      return keys?.identity.authorities;
    },
    authorization,
    refresh,
    renew,
  };
}

async function requestTicket(): Promise<ExpiringAuthorization> {
  const number = ++lastTicket;
  const ticket = await new Promise<ExpiringAuthorization | { readonly error: string }>((resolve) => {
    tickets.set(number, resolve);
    sendToMaster({ kind: 'ticket', number });
  });
  if ('error' in ticket) throw new MesoError('NOT_AUTHENTICATED', ticket.error);
  return ticket;
}

function onCertificateChange(listener: (next: CertificateAndKey) => void): () => void {
  certificateListeners.add(listener);
  return () => certificateListeners.delete(listener);
}

/** Returns a logger that forwards to the master, so that operators find everything in one log and format. */
function createChannelLogger(level: LogLevel, bound: object = { part: 'services' }): Logger {
  const log = (severity: Exclude<LogLevel, 'silent'>) => (fields: object, message: string) => {
    if (RANK[severity] >= RANK[level])
      sendToMaster({ kind: 'log', level: severity, fields: { ...bound, ...fields }, message });
  };
  return {
    level,
    debug: log('debug'),
    info: log('info'),
    warn: log('warn'),
    error: log('error'),
    child: (fields) => createChannelLogger(level, { ...bound, ...fields }),
  };
}

function sendToMaster(message: MessageFromServices): void {
  if (process.connected) process.send?.(message, () => undefined);
}
