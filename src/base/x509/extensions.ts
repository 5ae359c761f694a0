import type { X509Certificate } from 'node:crypto'
import { AsnConvert } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'

const knownExtensions: readonly string[] = [
  x509.id_ce_keyUsage,
  x509.id_ce_subjectAltName,
  x509.id_ce_basicConstraints,
  x509.id_ce_certificatePolicies,
  x509.id_ce_extKeyUsage,
]

/** Whether a verifier understands all extensions that it must. False also for a certificate that only OpenSSL can read. */
export function hasOnlyKnownCriticalExtensions({ raw }: X509Certificate): boolean {
  try {
    const { extensions = [] } = AsnConvert.parse(raw, x509.Certificate).tbsCertificate
    return extensions.every(({ critical, extnID }) => !critical || knownExtensions.includes(extnID))
  } catch {
    return false
  }
}
