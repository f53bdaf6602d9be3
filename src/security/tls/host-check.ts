import type { X509Certificate } from 'node:crypto';
import type { LookupAddress } from 'node:dns';
import { lookup } from '../../io/node/lookups.ts';
import { dnsNames, matchesHost } from './names.ts';

const LOOKUPS_MAX = 8;

/**
 * Whether a trusted certificate names this address, or a host that resolves to it. Reverse DNS is
 * never used, because the owner of the address controls its answer (CVE-2026-24281).
 */
export async function namesAddress(
  certificate: X509Certificate,
  address: string,
): Promise<boolean> {
  if (matchesHost(certificate, address)) return true;
  for (const name of dnsNames(certificate).slice(0, LOOKUPS_MAX)) {
    const found = await new Promise<LookupAddress[]>((resolve) => {
      lookup(name, { all: true }, (_, addresses) => resolve(addresses as LookupAddress[]));
    });
    if (found.some((one) => one.address === address)) return true;
  }
  return false;
}
