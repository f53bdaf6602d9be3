/** The options with which a command reaches a TLS port. */
export const TLS_OPTIONS = '--tls-ca and --tls-cert, or --config ZOO.CFG on a server';

/** The message of a failed connection, with the option that may be missing. */
export function withMissingOption(error: Error, usesTls: boolean): string {
  const { code = '', message }: NodeJS.ErrnoException = error;
  if (code.endsWith('ALERT_CERTIFICATE_REQUIRED'))
    return 'the server requires a client certificate; pass it with --tls-cert';
  if (/SELF_SIGNED|UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)/.test(code))
    return `${message}; pass the server's CA with --tls-ca`;
  // A server with only a TLS port does not listen on the default port.
  if (code === 'ECONNREFUSED' && !usesTls)
    return `${message}; start the server, or name another address with --server or --config`;
  return message;
}
