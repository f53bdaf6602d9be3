import type { Network } from './network.ts';

/** The state of one set of certificates and of the ports that use it. */
export interface TlsStatus {
  /** When this server's certificate or one of its issuers expires. */
  readonly expiresAtMs: number;
  readonly reloadFailures: number;
  readonly handshakesOutstanding: number;
  readonly handshakesFailed: number;
  readonly handshakesExceeded: number;
}

/** The networks that TLS and quorum authentication provide. `src/security` implements them. */
export interface TransportSecurity {
  /** `unified` accepts TLS and plaintext. */
  readonly clients: { readonly secure: Network; readonly unified: Network } | null;
  status(service: 'client' | 'quorum'): TlsStatus | null;
  reload(): Promise<void>;
  stop(): void;
}
