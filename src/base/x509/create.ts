import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  hash,
  type KeyObject,
  randomBytes,
  sign,
  X509Certificate,
} from 'node:crypto'
import { isIP } from 'node:net'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'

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

const ecdsaWithSha256 = '1.2.840.10045.4.3.2'
const commonName = '2.5.4.3'

/** Creates a key and a certificate for it, signed with ECDSA on the curve P-256. */
export function createCertificate(options: CertificateOptions): KeyPair {
  const { name, authority, validFrom, validUntil } = options
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const signingKey = authority ? createPrivateKey(authority.key) : privateKey
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: ecdsaWithSha256 })
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte makes the random number positive.
    serialNumber: Uint8Array.of(1, ...randomBytes(15)).buffer,
    signature: signatureAlgorithm,
    issuer: nameOf(authority?.name ?? name),
    validity: new x509.Validity({ notBefore: validFrom, notAfter: validUntil }),
    subject: nameOf(name),
    subjectPublicKeyInfo: AsnConvert.parse(derOf(publicKey), x509.SubjectPublicKeyInfo),
    extensions: new x509.Extensions([
      ...usesOf(options),
      ...keyIdsOf(publicKey, createPublicKey(signingKey)),
    ]),
  })
  const signatureValue = Uint8Array.from(sign('sha256', encode(tbsCertificate), signingKey)).buffer
  const certificate = new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue })
  return {
    certificate: new X509Certificate(encode(certificate)).toString(),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  }
}

/** Returns the extensions that say what the key may do, and for which hosts. */
function usesOf({ use, hosts }: CertificateOptions): x509.Extension[] {
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags
  if (use === 'authority') {
    return [
      extension(x509.id_ce_keyUsage, new x509.KeyUsage(keyCertSign | cRLSign)),
      extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true }), { critical: true }),
    ]
  }
  const [server, client] = [x509.id_kp_serverAuth, x509.id_kp_clientAuth]
  const purposes = { server: [server], client: [client], member: [server, client] }[use]
  const names = hosts.map(
    (host) => new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host }),
  )
  return [
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(digitalSignature)),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage(purposes)),
    ...(names.length === 0
      ? []
      : [extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names))]),
  ]
}

/** Returns the extensions with the ids of both keys. Clients that verify strictly refuse a chain without them. */
function keyIdsOf(subject: KeyObject, issuer: KeyObject): x509.Extension[] {
  const idOf = (key: KeyObject): Buffer => hash('sha256', derOf(key), 'buffer').subarray(0, 20)
  const keyIdentifier = new x509.KeyIdentifier(idOf(issuer))
  return [
    extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(idOf(subject))),
    extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
  ]
}

function extension(extnID: string, value: object, { critical = false } = {}): x509.Extension {
  return new x509.Extension({ extnID, critical, extnValue: new OctetString(encode(value)) })
}

function nameOf(name: string): x509.Name {
  const value = new x509.AttributeValue({ utf8String: name })
  return new x509.Name([
    new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type: commonName, value })]),
  ])
}

function derOf(publicKey: KeyObject): Buffer {
  return publicKey.export({ type: 'spki', format: 'der' })
}

function encode(value: object): Buffer {
  return Buffer.from(AsnConvert.serialize(value))
}
