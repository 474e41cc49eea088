/** The package has no types. These are the members that the tests use. */
declare module 'oidc-provider' {
  import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';

  export default class Provider {
    constructor(issuer: string, configuration: object);
    readonly Grant: new (
      fields: object,
    ) => { addOIDCScope(scope: string): void; save(): Promise<string> };
    callback(): RequestListener;
    on(event: 'refresh_token.saved', listener: (token: { readonly jti: string }) => void): void;
    on(
      event: 'device_authorization.success',
      listener: (context: unknown, body: { readonly user_code: string }) => void,
    ): void;
    interactionFinished(request: IncomingMessage, response: ServerResponse, result: object): Promise<void>;
  }
}
