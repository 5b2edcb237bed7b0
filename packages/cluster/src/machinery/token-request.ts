/** The request for a service-account token that the kubelet makes for a pod, and its result. */

export interface TokenRequest {
  readonly namespace: string;
  readonly serviceAccount: string;
  /** Binds the token to this pod of the same namespace. */
  readonly pod?: string | undefined;
  readonly audiences?: readonly string[] | undefined;
  /** The default is 3600. The minimum is checked where TokenRequests are validated. */
  readonly expirationSeconds?: number | undefined;
}

export interface IssuedToken {
  readonly token: string;
  /** RFC 3339. */
  readonly expiresAt: string;
}
