import type { Address } from '../../base/io/index.ts'
import { isWildcard } from '../wiring/index.ts'
import { parseClientUrl } from './advertised-urls.ts'
import { type FlagName, type FlagValues, invalid, listOf } from './flags.ts'
import { readWhole } from './go-values.ts'

/** A file in a flag. Error messages name both. */
export interface TlsFile {
  readonly flag: FlagName
  readonly path: string
}

interface PairFiles {
  readonly certificate: TlsFile
  readonly key: TlsFile
}

/** How the server uses TLS, for its clients or for the other members. */
export interface TlsConfig {
  /** Whether this is the TLS between members. They verify each other both ways, and the IP address of who connects. */
  readonly isForMembers: boolean
  /** The server's certificate and key. Undefined: the server creates a self-signed certificate. */
  readonly files: PairFiles | undefined
  /** The certificate for outgoing connections. Undefined: the same certificate. */
  readonly clientFiles: PairFiles | undefined
  /** The hosts and the validity period of a self-signed certificate. */
  readonly hosts: readonly string[]
  readonly validityYears: number
  /** A client or peer needs a certificate from one of the authorities in this file. Undefined: none is needed. */
  readonly authorities: TlsFile | undefined
  /** Verifies the other nodes when this one connects to their client ports. Default: `authorities`. */
  readonly serverAuthorities?: TlsFile
  /** A file with serial numbers of certificates that are refused. */
  readonly revocationList: TlsFile | undefined
  /** The certificates of others must be valid for one of these hosts, or have one of these common names. Empty: for any. */
  readonly allowedHosts: readonly string[]
  readonly allowedNames: readonly string[]
  /** The common name in a client's certificate is the name of a user. */
  readonly usesClientNames: boolean
  /** Whether the certificate of a member must fit the IP address that it connects from. */
  readonly checksAddress: boolean
  /** OpenSSL's names for TLS 1.2, separated by colons. Undefined: those of Node. */
  readonly ciphers: string | undefined
  readonly minVersion: TlsVersion
  readonly maxVersion: TlsVersion
}

type TlsVersion = 'TLSv1.2' | 'TLSv1.3'

/** Addresses by the flag that has them. */
type Places = Readonly<Partial<Record<FlagName, readonly Address[]>>>

/**
 * Reads the flags for TLS with clients, or returns undefined if no listener uses TLS. `advertised` has the URLs that clients get.
 * Error `flag-invalid`, even if TLS is not used.
 */
export function tlsConfigOf(
  values: FlagValues,
  listeners: Places,
  advertised: readonly string[],
): TlsConfig | undefined {
  const files = pairOf(values, 'cert-file', 'key-file')
  const authorities = fileOf(values, 'trusted-ca-file')
  if (authorities === undefined) {
    const flags = ['client-cert-auth', 'client-crl-file', 'client-cert-allowed-hostname'] as const
    refuse(values, flags, 'needs --trusted-ca-file, whose authorities sign the certificates of clients')
  }
  const common = {
    isForMembers: false,
    files,
    clientFiles: undefined,
    authorities,
    revocationList: fileOf(values, 'client-crl-file'),
    allowedHosts: listOf(values, 'client-cert-allowed-hostname'),
    allowedNames: [],
    usesClientNames: values['client-cert-auth'] === 'true',
    checksAddress: false,
    ...protocolOf(values),
  }
  if (!needsTls(values, listeners, files !== undefined || values['auto-tls'] === 'true', '')) return undefined
  const reachable = [...Object.values(listeners).flat(), ...advertised.map(parseClientUrl)]
  const members = fileOf(values, 'peer-trusted-ca-file')
  const isShared = values['tls-dir'] !== '' && values['cert-file'] === values['peer-cert-file']
  return {
    ...common,
    ...createdPairOf(values, files, reachable),
    ...(isShared && members && { serverAuthorities: members }),
  }
}

/**
 * Reads the flags for TLS between members. Undefined: this member has no certificate. `places` has the addresses that it listens
 * on, and those of all members at the first start. Error `flag-invalid`.
 */
export function peerTlsConfigOf(values: FlagValues, places: Places): TlsConfig | undefined {
  const files = pairOf(values, 'peer-cert-file', 'peer-key-file')
  const clientFiles = pairOf(values, 'peer-client-cert-file', 'peer-client-key-file')
  const authorities = fileOf(values, 'peer-trusted-ca-file')
  const checks = ['peer-crl-file', 'peer-cert-allowed-cn', 'peer-cert-allowed-hostname'] as const
  const isCreated = files === undefined && values['peer-auto-tls'] === 'true'
  if (isCreated) {
    const text = 'needs --peer-cert-file: no authority has signed the certificates of --peer-auto-tls'
    refuse(values, ['peer-trusted-ca-file', 'peer-client-cert-auth', ...checks], text)
  }
  if (files === undefined) refuse(values, ['peer-client-cert-file'], 'needs --peer-cert-file')
  if (authorities === undefined) {
    const text = 'needs --peer-trusted-ca-file, whose authorities sign the certificates of members'
    refuse(values, ['peer-client-cert-auth', ...checks], text)
  }
  const allowedNames = listOf(values, 'peer-cert-allowed-cn')
  const allowedHosts = listOf(values, 'peer-cert-allowed-hostname')
  if (allowedNames.length > 0 && allowedHosts.length > 0) {
    throw invalid(values, 'peer-cert-allowed-cn', 'cannot be used together with --peer-cert-allowed-hostname')
  }
  needsTls(values, places, files !== undefined || isCreated, 'peer-')
  if (files === undefined && !isCreated) return undefined
  return {
    isForMembers: true,
    files,
    clientFiles,
    authorities,
    revocationList: fileOf(values, 'peer-crl-file'),
    allowedHosts,
    allowedNames,
    usesClientNames: false,
    checksAddress: values['peer-skip-client-san-verification'] !== 'true',
    ...protocolOf(values),
    ...createdPairOf(values, files, places['listen-peer-urls'] ?? []),
  }
}

/** Whether an address needs TLS. Error `flag-invalid` if there is no certificate for it. */
function needsTls(
  values: FlagValues,
  places: Places,
  hasCertificate: boolean,
  prefix: '' | 'peer-',
): boolean {
  for (const [flag, addresses = []] of Object.entries(places)) {
    const secure = addresses.find(({ isSecure, isTlsOptional }) => isSecure || isTlsOptional)
    if (secure === undefined) continue
    if (hasCertificate) return true
    const text = `"${secure.host}:${secure.port}" needs a certificate for TLS: set --${prefix}cert-file and --${prefix}key-file`
    throw invalid(values, flag as FlagName, text)
  }
  return false
}

/** The hosts of a self-signed certificate. */
function createdPairOf(
  values: FlagValues,
  files: PairFiles | undefined,
  addresses: readonly Address[],
): Pick<TlsConfig, 'hosts' | 'validityYears'> {
  if (files !== undefined) return { hosts: [], validityYears: 0 }
  const reachable = addresses.filter((address) => !isWildcard(address) && address.host !== '')
  const hosts = [...new Set(['localhost', ...reachable.map(({ host }) => host)])]
  return { hosts, validityYears: validityYears(values) }
}

function pairOf(values: FlagValues, certificateFlag: FlagName, keyFlag: FlagName): PairFiles | undefined {
  const [certificate, key] = [fileOf(values, certificateFlag), fileOf(values, keyFlag)]
  if (certificate !== undefined && key !== undefined) return { certificate, key }
  if (certificate !== undefined) throw invalid(values, certificateFlag, `needs --${keyFlag}`)
  if (key !== undefined) throw invalid(values, keyFlag, `needs --${certificateFlag}`)
  return undefined
}

function fileOf(values: FlagValues, flag: FlagName): TlsFile | undefined {
  return values[flag] === '' ? undefined : { flag, path: values[flag] }
}

/** Throws if one of these flags is set. */
function refuse(values: FlagValues, flags: readonly FlagName[], text: string): void {
  const set = flags.find((flag) => !['', 'false'].includes(values[flag]))
  if (set !== undefined) throw invalid(values, set, text)
}

function validityYears(values: FlagValues): number {
  const name = 'self-signed-cert-validity'
  const years = readWhole(values[name])
  if (years !== undefined && years >= 1 && years <= 100) return years
  throw invalid(values, name, `must be a whole number of years from 1 to 100, not "${values[name]}"`)
}

function protocolOf(values: FlagValues): Pick<TlsConfig, 'ciphers' | 'minVersion' | 'maxVersion'> {
  const minVersion = versionOf(values, 'tls-min-version', 'TLSv1.2')
  const maxVersion = versionOf(values, 'tls-max-version', 'TLSv1.3')
  if (minVersion > maxVersion) throw invalid(values, 'tls-max-version', 'is below --tls-min-version')
  const suites = listOf(values, 'cipher-suites')
  if (suites.length === 0) return { ciphers: undefined, minVersion, maxVersion }
  if (minVersion === 'TLSv1.3') {
    throw invalid(values, 'cipher-suites', 'has no effect on TLS 1.3, the only version that is allowed')
  }
  const ciphers = suites.map((name) => {
    const cipher = cipherOf(name)
    if (cipher !== undefined) return cipher
    const example = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256'
    throw invalid(values, 'cipher-suites', `"${name}" is not a suite that can be used, such as ${example}`)
  })
  return { ciphers: [...new Set([...tls13Ciphers, ...ciphers])].join(':'), minVersion, maxVersion }
}

function versionOf(values: FlagValues, name: FlagName, fallback: TlsVersion): TlsVersion {
  const version = ({ '': fallback, 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const)[values[name]]
  if (version === undefined) throw invalid(values, name, `must be TLS1.2 or TLS1.3, not "${values[name]}"`)
  return version
}

/** The suites of TLS 1.3 are always allowed, as in etcd. */
const tls13Ciphers = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256']

/**
 * Translates a name of IANA, as etcd has them, to OpenSSL's: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256 is
 * ECDHE-RSA-AES128-GCM-SHA256. Undefined for suites with 3DES or RC4, which Node does not have, and for unknown names.
 */
function cipherOf(name: string): string | undefined {
  if (tls13Ciphers.includes(name)) return name
  const pattern =
    /^TLS_(?:(ECDHE)_)?(RSA|ECDSA)_WITH_(?:AES_(128|256)_(?:(GCM)|CBC)_(SHA\d*)|CHACHA20_POLY1305(?:_SHA256)?)$/
  const [found, exchange, signature, bits, gcm, hash] = pattern.exec(name) ?? []
  if (found === undefined || (exchange === undefined && (signature === 'ECDSA' || bits === undefined)))
    return undefined
  const cipher = bits === undefined ? ['CHACHA20', 'POLY1305'] : [`AES${bits}`, gcm, hash]
  return [...(exchange === undefined ? [] : [exchange, signature]), ...cipher].filter(Boolean).join('-')
}
