import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { type Logger, withoutRepeats } from '../../base/io/index.ts'
import {
  checkTlsSettings,
  createCertificate,
  isValidFor,
  TlsServer,
  type TlsSettings,
} from '../../base/platform/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import type { TlsConfig, TlsFile } from '../config/index.ts'
import { revokedSerials } from './revocation-list.ts'
import { addressRefusalOf } from './tls-addresses.ts'

const dayMs = 86_400_000

/** A certificate and its key in PEM. */
type Pair = Pick<TlsSettings, 'certificate' | 'key'>

const sources = new WeakMap<TlsServer, TlsSource>()

/**
 * Serves TLS with the files in `config`, and with what replaces them later. Error `flag-invalid`: a file cannot be used. The
 * message names it and the cause. A certificate that lacks one of `advertisedHosts` is used, with a warning.
 */
export async function createTlsServer(
  config: TlsConfig,
  logger: Logger,
  advertisedHosts: readonly string[] = [],
): Promise<TlsServer> {
  const source = new TlsSource(config, logger, advertisedHosts)
  const settings = await source.read()
  // Repeated log lines are dropped for members, because one with a wrong certificate tries again and again.
  const clock = { monotonicMs: () => performance.now() }
  const serverLogger = config.isForMembers ? withoutRepeats(logger, clock) : logger
  const server = new TlsServer({ settings, renew: () => source.renew(), logger: serverLogger })
  sources.set(server, source)
  return server
}

/** Why the server still uses older files than those on the disk. Undefined: it does not. */
export async function renewalProblemOf(server: TlsServer | undefined): Promise<string | undefined> {
  await server?.currentSettings()
  return server && sources.get(server)?.problem
}

/** The advertised hosts that the certificate in use is not valid for. */
export async function missingHostsOf(server: TlsServer | undefined): Promise<readonly string[]> {
  await server?.currentSettings()
  return (server && sources.get(server)?.missingHosts) ?? []
}

/** Reads the settings from files, again when these change. */
class TlsSource {
  /** Why the present files cannot be used. */
  problem: string | undefined
  /** The advertised hosts that the certificate in use is not valid for. */
  missingHosts: readonly string[] = []
  readonly #advertisedHosts: readonly string[]
  readonly #config: TlsConfig
  readonly #logger: Logger
  /** Describes the files that were last read. */
  #versions = ''
  /** The certificate that the server created itself. */
  #created: (Pair & { readonly renewMs: number }) | undefined

  constructor(config: TlsConfig, logger: Logger, advertisedHosts: readonly string[]) {
    this.#advertisedHosts = advertisedHosts
    this.#config = config
    this.#logger = logger
  }

  async read(): Promise<TlsSettings> {
    const config = this.#config
    const versions = await this.#currentVersions()
    const authorities = config.authorities && (await readCertificate(config.authorities))
    const ofServers = config.serverAuthorities && (await readCertificate(config.serverAuthorities))
    const refusalOf = await this.#check()
    const settings: TlsSettings = {
      ...(config.files === undefined ? this.#createPair() : await this.#readPair(config.files)),
      clientAuthorities: authorities,
      refusalOf,
      usesClientNames: config.usesClientNames,
      clientPair: config.clientFiles && (await this.#readPair(config.clientFiles)),
      servers: this.#serverCheck(ofServers ?? authorities, refusalOf),
      ...(config.checksAddress && { addressRefusalOf }),
      ciphers: config.ciphers,
      minVersion: config.minVersion,
      maxVersion: config.maxVersion,
    }
    try {
      checkTlsSettings(settings)
    } catch (error) {
      const text = `cannot be used: ${messageOf(error)}`
      throw config.files === undefined ? error : invalid(config.files.certificate, text)
    }
    this.#versions = versions
    this.#checkHosts(settings.certificate)
    return settings
  }

  /** Warns about advertised hosts that the certificate lacks. A self-signed one is skipped, because nobody can verify it. */
  #checkHosts(certificate: Buffer): void {
    const { files, isForMembers } = this.#config
    if (files === undefined) return
    const parsed = new X509Certificate(certificate)
    this.missingHosts = this.#advertisedHosts.filter((host) => !isValidFor(parsed, host))
    if (this.missingHosts.length === 0) return
    this.#logger.log('warn', 'tls-certificate-lacks-host', {
      file: files.certificate.path,
      hosts: this.missingHosts.join(),
      refusedBy: isForMembers ? 'members' : 'clients',
    })
  }

  /** How other members are verified. Undefined: nobody has signed their certificates, or the authority is not known here. */
  #serverCheck(authorities: Buffer | undefined, refusalOf: TlsSettings['refusalOf']): TlsSettings['servers'] {
    const { isForMembers, files } = this.#config
    // The certificate of a server for clients is not one of a client, so only its authority and its hosts count.
    if (!isForMembers) return authorities && { authorities, refusalOf: () => undefined }
    return files && { authorities, refusalOf }
  }

  /** Returns new settings if the files have changed, or undefined if they have not or cannot be used yet. */
  async renew(): Promise<TlsSettings | undefined> {
    const isDue = this.#created !== undefined && Date.now() > this.#created.renewMs
    if (!isDue && (await this.#currentVersions()) === this.#versions) {
      // The old files may have been put back.
      this.problem = undefined
      return undefined
    }
    try {
      const settings = await this.read()
      this.problem = undefined
      this.#logger.log('info', 'tls-files-renewed')
      return settings
    } catch (error) {
      // Files may be replaced one after the other. Until they fit together, the old ones are used.
      const message = messageOf(error)
      if (message !== this.problem) this.#logger.log('warn', 'tls-files-not-renewed', { error: message })
      this.problem = message
      return undefined
    }
  }

  /** Changes whenever a file is replaced or written. */
  async #currentVersions(): Promise<string> {
    const { files, clientFiles, authorities, serverAuthorities, revocationList } = this.#config
    const pairs = [files?.certificate, files?.key, clientFiles?.certificate, clientFiles?.key]
    const versions = [...pairs, authorities, serverAuthorities, revocationList].map(async (file) => {
      if (file === undefined) return ''
      const { ino, size, mtimeMs } = await stat(file.path)
      return `${ino}-${size}-${mtimeMs}`
    })
    return (await Promise.all(versions.map((version) => version.catch(() => 'missing')))).join()
  }

  async #readPair(files: NonNullable<TlsConfig['files']>): Promise<Pair> {
    const certificate = await readCertificate(files.certificate)
    const key = await read(files.key)
    const parsed = new X509Certificate(certificate)
    if (!parsed.checkPrivateKey(parseKey(files.key, key))) {
      throw invalid(files.key, `is not the key of the certificate ${files.certificate.path}`)
    }
    const { isForMembers, clientFiles } = this.#config
    const others = isForMembers ? 'members' : 'clients'
    for (const problem of files === clientFiles ? [] : problemsOf(parsed)) {
      const note = `${others} will refuse the certificate ${files.certificate.path}: it ${problem}`
      this.#logger.log('warn', 'configuration-note', { note })
    }
    return { certificate, key }
  }

  #createPair(): Pair {
    const { hosts, validityYears, isForMembers } = this.#config
    if (this.#created === undefined || Date.now() > this.#created.renewMs) {
      const validFrom = new Date()
      const validUntil = new Date(validFrom.getTime() + validityYears * 365 * dayMs)
      const use = isForMembers ? 'member' : 'server'
      const pair = createCertificate({ name: 'quorate', use, hosts, validFrom, validUntil })
      this.#created = {
        certificate: Buffer.from(pair.certificate),
        key: Buffer.from(pair.key),
        renewMs: validUntil.getTime() - 30 * dayMs,
      }
      const fields = { hosts: hosts.join(), validUntil: validUntil.toISOString() }
      this.#logger.log('info', 'tls-certificate-created', fields)
    }
    return this.#created
  }

  /** The checks beyond the signature of an authority. */
  async #check(): Promise<TlsSettings['refusalOf']> {
    const { revocationList, allowedHosts, allowedNames } = this.#config
    const revoked = revocationList && parseList(revocationList, await read(revocationList))
    return (certificate) => {
      for (let each: X509Certificate | undefined = certificate; each; each = each.issuerCertificate) {
        if (revoked?.has(each.serialNumber)) return `REVOKED, serial number ${each.serialNumber}`
      }
      const isAllowed =
        allowedHosts.length === 0 || allowedHosts.some((host) => isValidFor(certificate, host))
      if (!isAllowed) return `NOT_FOR ${allowedHosts.join()}`
      const name = allowedNames.length === 0 ? '' : String(certificate.toLegacyObject().subject.CN)
      const isNamed = allowedNames.length === 0 || allowedNames.includes(name)
      return isNamed ? undefined : `NOT_NAMED ${allowedNames.join()}, but ${name}`
    }
  }
}

/** Reasons why others will not accept the certificate, as ends of sentences. As in etcd, the server starts anyway. */
function problemsOf({ validFrom, validTo, subjectAltName }: X509Certificate): string[] {
  const nowMs = Date.now()
  return [
    ...(nowMs > Date.parse(validTo) ? [`expired at ${validTo}`] : []),
    ...(nowMs < Date.parse(validFrom) ? [`is not valid before ${validFrom}`] : []),
    ...(subjectAltName === undefined ? ['names no host in subjectAltName'] : []),
  ]
}

async function read(file: TlsFile): Promise<Buffer> {
  try {
    return await readFile(file.path)
  } catch (error) {
    throw invalid(file, `cannot be read: ${messageOf(error)}`)
  }
}

async function readCertificate(file: TlsFile): Promise<Buffer> {
  const text = await read(file)
  try {
    new X509Certificate(text)
    // X509Certificate also accepts DER, but TLS needs PEM.
    if (text.includes('-----BEGIN')) return text
  } catch {
    // Reported below: the error of OpenSSL says nothing that helps.
  }
  throw invalid(file, 'has no certificate in PEM format')
}

function parseKey(file: TlsFile, text: Buffer): KeyObject {
  try {
    return createPrivateKey(text)
  } catch {
    const isEncrypted = text.includes('ENCRYPTED')
    throw invalid(file, isEncrypted ? 'must not be encrypted' : 'has no private key in PEM format')
  }
}

function parseList(file: TlsFile, content: Buffer): ReadonlySet<string> {
  try {
    return revokedSerials(content)
  } catch {
    throw invalid(file, 'has no list of revoked certificates')
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}

function invalid({ flag, path }: TlsFile, problem: string): QuorateError {
  return new QuorateError('flag-invalid', `--${flag}: ${path} ${problem}`)
}
