import type { X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import type { CertificateOptions, KeyPair } from '../x509/index.ts'
import { loadX509 } from './lazy.cjs'

/** Creates a key and a certificate for it. The first call loads the library. */
export function createCertificate(options: CertificateOptions): KeyPair {
  return loadX509().createCertificate(options)
}

/** Whether `host`, a name or an IP address, is one that the certificate is for. As in Go, its common name does not count. */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  const found =
    isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host)
  return found !== undefined
}
