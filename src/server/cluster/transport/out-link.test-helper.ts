import { OutLink, type OutLinkOptions } from './out-link.ts';

/** A link that accepts every welcome, and exchanges nothing but empty keepalives. */
export function plainLink(
  options: Pick<
    OutLinkOptions,
    'io' | 'clock' | 'addresses' | 'hello' | 'identity' | 'onOpen' | 'onClosed'
  > &
    Partial<OutLinkOptions>,
): OutLink {
  return new OutLink({
    seenAt: () => [],
    check: () => null,
    beforeOpen: () => null,
    keepalive: () => {},
    onFrame: () => {},
    ...options,
  });
}
