import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
  randomBytes,
  sign,
  type X509Certificate,
} from 'node:crypto'
import { isIP, isIPv4, isIPv6 } from 'node:net'

/** A certificate and its key, both in PEM. */
export interface KeyPair {
  readonly certificate: string
  readonly key: string
}

export interface CertificateOptions {
  /** The common name, which is the only field of the subject. */
  readonly name: string
  /** The names and IP addresses that the certificate is valid for. */
  readonly hosts: readonly string[]
  /** A member of a cluster is a server and a client. An authority signs other certificates. */
  readonly use: 'server' | 'client' | 'member' | 'authority'
  readonly validFrom: Date
  readonly validUntil: Date
  /** Signs the certificate. Undefined: it is signed with its own key. */
  readonly authority?: KeyPair & Pick<CertificateOptions, 'name'>
}

/** The types of DER (ITU-T X.690) that a certificate needs. */
const der = {
  integer: 2,
  bits: 3,
  octets: 4,
  id: 6,
  text: 12,
  utcTime: 23,
  time: 24,
  list: 48,
  set: 49,
} as const
const isTrue = Buffer.of(1, 1, 255)

/**
 * Creates a key and a certificate for it, signed with ECDSA on the curve P-256. Source: RFC 5280, section 4.1:
 *
 *     Certificate { TBSCertificate | algorithm | signature }
 *     TBSCertificate { [0] version | serial | algorithm | issuer | validity | subject | public key | [3] extensions }
 */
export function createCertificate(options: CertificateOptions): KeyPair {
  const { name, authority, validFrom, validUntil } = options
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const signingKey = authority ? createPrivateKey(authority.key) : privateKey
  const algorithm = item(der.list, idOf('2a8648ce3d040302'))
  const content = item(
    der.list,
    item(0xa0, item(der.integer, Buffer.of(2))),
    // The first byte makes the random number positive.
    item(der.integer, Buffer.of(1), randomBytes(15)),
    algorithm,
    nameOf(authority?.name ?? name),
    item(der.list, timeOf(validFrom), timeOf(validUntil)),
    nameOf(name),
    publicKey.export({ type: 'spki', format: 'der' }),
    item(0xa3, item(der.list, ...extensionsOf(options), ...keyIdsOf(publicKey, createPublicKey(signingKey)))),
  )
  const signature = sign('sha256', content, signingKey)
  const certificate = item(der.list, content, algorithm, item(der.bits, Buffer.of(0), signature))
  const lines = certificate.toString('base64').match(/.{1,64}/g) ?? []
  return {
    certificate: ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n'),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  }
}

/** Whether `host`, a name or an IP address, is one that the certificate is for. As in Go, its common name does not count. */
export function isValidFor(certificate: X509Certificate, host: string): boolean {
  const found =
    isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host)
  return found !== undefined
}

/** Key usage, extended key usage, hosts and "is an authority" (RFC 5280, sections 4.2.1.3, 4.2.1.12, 4.2.1.6 and 4.2.1.9). */
function extensionsOf({ use, hosts }: CertificateOptions): Buffer[] {
  const [keyUsage, extendedKeyUsage, alternativeName, basicConstraints] = ['0f', '25', '11', '13']
  if (use === 'authority') {
    // The key may sign certificates and revocation lists.
    return [
      extension(keyUsage, item(der.bits, Buffer.of(1, 0b0000_0110))),
      extension(basicConstraints, item(der.list, isTrue), true),
    ]
  }
  const [server, client] = [idOf('2b06010505070301'), idOf('2b06010505070302')]
  const purposes = { server: [server], client: [client], member: [server, client] }[use]
  return [
    // The key may make digital signatures, which handshakes need.
    extension(keyUsage, item(der.bits, Buffer.of(7, 0b1000_0000))),
    extension(extendedKeyUsage, item(der.list, ...purposes)),
    ...(hosts.length === 0 ? [] : [extension(alternativeName, item(der.list, ...hosts.map(hostOf)))]),
  ]
}

/** The ids of both keys (RFC 5280, sections 4.2.1.2 and 4.2.1.1). Clients that verify strictly refuse a chain without them. */
function keyIdsOf(subject: KeyObject, issuer: KeyObject): Buffer[] {
  const keyId = (key: KeyObject): Buffer =>
    createHash('sha256')
      .update(key.export({ type: 'spki', format: 'der' }))
      .digest()
      .subarray(0, 20)
  return [
    extension('0e', item(der.octets, keyId(subject))),
    extension('23', item(der.list, item(0x80, keyId(issuer)))),
  ]
}

function extension(lastByte: string | undefined, value: Buffer, isCritical = false): Buffer {
  return item(der.list, idOf(`551d${lastByte}`), ...(isCritical ? [isTrue] : []), item(der.octets, value))
}

function hostOf(host: string): Buffer {
  if (isIPv4(host)) return item(0x87, Buffer.from(host.split('.').map(Number)))
  return isIPv6(host) ? item(0x87, ipv6Bytes(host)) : item(0x82, Buffer.from(host))
}

function ipv6Bytes(host: string): Buffer {
  // URL writes an embedded IPv4 address in hexadecimal digits, too.
  const [before = [], after = []] = new URL(`http://[${host}]`).hostname
    .slice(1, -1)
    .split('::')
    .map((part) => part.split(':').filter((group) => group !== ''))
  const zeros = Array.from({ length: 8 - before.length - after.length }, () => '0')
  return Buffer.from([...before, ...zeros, ...after].map((group) => group.padStart(4, '0')).join(''), 'hex')
}

function nameOf(name: string): Buffer {
  return item(der.list, item(der.set, item(der.list, idOf('550403'), item(der.text, Buffer.from(name)))))
}

/** RFC 5280, section 4.1.2.5: years before 2050 have two digits. */
function timeOf(date: Date): Buffer {
  const digits = date.toISOString().replace(/\.\d+|[-:T]/g, '')
  return date.getUTCFullYear() < 2050
    ? item(der.utcTime, Buffer.from(digits.slice(2)))
    : item(der.time, Buffer.from(digits))
}

/** `hex`: the encoded object identifier. */
function idOf(hex: string): Buffer {
  return item(der.id, Buffer.from(hex, 'hex'))
}

/** u8 type | length, in one byte if below 128 | content */
function item(type: number, ...content: readonly Uint8Array[]): Buffer {
  const { length } = Buffer.concat(content)
  const size = length < 128 ? [length] : length < 256 ? [0x81, length] : [0x82, length >> 8, length & 255]
  return Buffer.concat([Buffer.of(type, ...size), ...content])
}
