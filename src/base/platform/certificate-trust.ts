// Verifies peer certificates as Go does, because etcd's users have such certificates. OpenSSL is stricter in two ways.
import { X509Certificate } from 'node:crypto'
import type { Server, TLSSocket } from 'node:tls'
import type { Logger } from '../io/index.ts'
import { loadX509 } from './lazy.cjs'
import { warnOfMissingInternal } from './missing-internals.ts'

export type CertificateUse = 'server' | 'client'

/** Extended key usages (RFC 5280, section 4.2.1.12). */
const usageIds = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2', any: '2.5.29.37.0' } as const
const chainLengthMax = 10

/**
 * Makes each trusted certificate a trust anchor, also an intermediate authority without its root. Node has the option
 * `allowPartialTrustChain` for that, but its server does not pass it on. Without the method, only roots are anchors.
 */
export function trustIntermediates(server: Server, logger: Logger): void {
  type Context = { readonly context?: { setAllowPartialTrustChain?(): void } }
  const context = (server as Server & { readonly _sharedCreds?: Context })._sharedCreds?.context
  if (context?.setAllowPartialTrustChain !== undefined) context.setAllowPartialTrustChain()
  else warnOfMissingInternal(logger, 'an intermediate CA is trusted only together with its root')
}

/**
 * Returns OpenSSL's reason why the certificate of the other side is not trusted, or undefined.
 *
 * OpenSSL refuses the usage "any", and a key usage without signatures. Go accepts both. Node reports only the last error of a
 * chain, so INVALID_PURPOSE can hide those that OpenSSL finds earlier: a chain without a trusted authority, and an unknown
 * critical extension. These are checked here. All other errors come later and replace it.
 */
export function distrustOf(
  secure: TLSSocket,
  certificate: X509Certificate,
  use: CertificateUse,
  authorities: Buffer | undefined,
): string | undefined {
  if (secure.authorized) return undefined
  const code = String(secure.authorizationError)
  if (code !== 'INVALID_PURPOSE' || authorities === undefined) return code
  // The extensions come last, so that a stranger cannot make the node parse a large certificate.
  const isAccepted =
    allows(certificate, [usageIds[use], usageIds.any]) &&
    leadsToAnchor(certificate, use, certificatesIn(authorities)) &&
    loadX509().hasOnlyKnownCriticalExtensions(certificate)
  return isAccepted ? undefined : code
}

/**
 * Whether a valid chain leads from `leaf` to one of `anchors`. Its authorities must satisfy OpenSSL's own rules: otherwise an
 * INVALID_PURPOSE of theirs could hide further errors.
 */
function leadsToAnchor(
  leaf: X509Certificate,
  use: CertificateUse,
  anchors: readonly X509Certificate[],
): boolean {
  if (anchors.some(({ raw }) => raw.equals(leaf.raw))) return true
  let subject = leaf
  for (let length = 1; length < chainLengthMax; length++) {
    const hasIssued = (issuer: X509Certificate): boolean =>
      issuer.ca && isCurrent(issuer) && subject.checkIssued(issuer) && subject.verify(issuer.publicKey)
    const anchor = anchors.find(hasIssued)
    const issuer = anchor ?? subject.issuerCertificate
    if (issuer === undefined || !allows(issuer, [usageIds[use]])) return false
    if (anchor !== undefined) return true
    if (!hasIssued(issuer)) return false
    subject = issuer
  }
  return false
}

function isCurrent({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() <= Date.parse(validTo)
}

/** Node's `keyUsage` is the extended key usage. A certificate without one allows all. */
function allows({ keyUsage }: X509Certificate, ids: readonly string[]): boolean {
  return keyUsage === undefined || ids.some((id) => keyUsage.includes(id))
}

function certificatesIn(pem: Buffer): X509Certificate[] {
  const blocks =
    pem.toString('latin1').match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []
  return blocks.flatMap((block) => {
    try {
      return [new X509Certificate(block)]
    } catch {
      return []
    }
  })
}
