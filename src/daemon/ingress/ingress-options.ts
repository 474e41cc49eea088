import type { IngressInfo } from '../../services/records/routes.js';

/** The validated settings of an ingress. All paths are absolute. */
export interface IngressOptions {
  readonly name: string;
  readonly workDir: string;
  readonly httpPort: number;
  readonly httpsPort: number;
  readonly listen: IngressInfo['listen'];
  readonly listenPorts: ReadonlySet<number>;
  readonly certDir: string | undefined;
  readonly acme: { readonly email: string; readonly directory: string } | undefined;
  readonly extraConfigDir: string | undefined;
  readonly configOnlyDir: string | undefined;
  readonly traefikArgs: readonly string[];
  /** False if the operator runs Traefik, or has turned off the metrics of its services. */
  readonly countsRequests: boolean;
  /** Whether the operator's own metrics, logs or traces may depend on the names of Traefik's routers and services. */
  readonly keepsServiceNames: boolean;
  readonly judgesReleases: boolean;
}
