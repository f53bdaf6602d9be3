import type { TransportSecurity } from '../io/transport-security.ts';
import type { ClientTlsConfig } from './tls/config.ts';
import { TlsContext, type TlsIo } from './tls/tls-context.ts';
import { TlsService } from './tls/tls-service.ts';

/** Loads the configured credentials before any port opens. Throws CredentialsError. */
export async function openTransportSecurity(
  { clientTls }: { readonly clientTls: ClientTlsConfig | null },
  io: TlsIo,
): Promise<TransportSecurity> {
  const client =
    clientTls && new TlsService(await TlsContext.open(clientTls, io), io, clientTls.handshakesMax);
  return {
    clients: client && {
      secure: client.network({ acceptsPlaintext: false }),
      unified: client.network({ acceptsPlaintext: true }),
    },
    status: (service) => (service === 'client' ? (client?.status ?? null) : null),
    reload: async () => client?.context.reload(),
    stop: () => client?.context.stop(),
  };
}
