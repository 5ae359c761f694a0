/** `quorate certificates`: the files for `--tls-dir`, from an authority of the cluster's own. */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { join, resolve, sep } from 'node:path'
import { domainToASCII } from 'node:url'
import { createCertificate, isValidFor, type KeyPair } from '../../base/platform/index.ts'
import { print, printMessage } from '../../base/terminal/index.ts'
import { messageOf } from '../../base/util/index.ts'
import { ClientArguments, invalid } from '../shared/client-arguments.ts'

const dayMs = 86_400_000
const authorityDays = 3_650
const authorityName = 'Quorate cluster authority'
/** Certificates are backdated by this time, because the clock of another machine may be behind. */
const earlyMs = 3_600_000
const text = { type: 'string' } as const

export const certificatesHelp = `Creates a certificate for the nodes of a cluster, in the form that --tls-dir reads.

Usage:
  quorate certificates HOST... [flags]

Name every host name and IP address at which clients or members reach the nodes. Run it again to renew the certificate or to
add a host, each time with all hosts: running nodes use the new files without a restart.

  --authority DIRECTORY
        Has ca.crt and ca.key, and is created for ten years if they are missing (default: ./authority). Give ca.crt to clients.
        Keep ca.key away from nodes and clients: with it, anyone can act as a member.
  --tls-dir DIRECTORY
        Gets tls.crt, tls.key and ca.crt, for the nodes (default: ./tls)
  --days COUNT
        How long the certificate is valid (default: 365)
`

/** Errors: `flag-unknown`, `flag-invalid`. */
export async function runCertificates(words: readonly string[]): Promise<void> {
  const args = new ClientArguments(words, { authority: text, 'tls-dir': text, days: text }, {})
  const hosts = [...new Set(args.names.flatMap((name) => name.split(',').filter(Boolean)).map(hostOf))]
  if (hosts.length === 0) throw invalid('name the hosts of the nodes: quorate certificates HOST...')
  const days = args.count('days', 1) ?? 365
  const [home, directory] = [args.text('authority') ?? 'authority', args.text('tls-dir') ?? 'tls']
  if (`${resolve(home)}${sep}`.startsWith(`${resolve(directory)}${sep}`))
    throw invalid('--authority must be outside --tls-dir: the nodes must not get ca.key')
  const nowMs = Date.now()
  const validFrom = new Date(nowMs - earlyMs)
  if (!['ca.crt', 'ca.key'].some((name) => existsSync(join(home, name)))) {
    if (existsSync(join(directory, 'ca.crt')))
      throw invalid(
        `${home} has no authority, and a new one would lock out all who trust ${directory}/ca.crt`,
      )
    const validUntil = new Date(nowMs + authorityDays * dayMs)
    const created = createCertificate({
      name: authorityName,
      use: 'authority',
      hosts: [],
      validFrom,
      validUntil,
    })
    writeFiles(home, { 'ca.key': created.key, 'ca.crt': created.certificate })
    print(`created an authority in ${home}; keep ca.key away from the nodes\n`)
  }
  const authority = readAuthority(home)
  const validUntil = new Date(Math.min(nowMs + days * dayMs, authority.endMs))
  const issuer = { ...authority, name: authorityName }
  const own = createCertificate({
    name: 'quorate',
    use: 'member',
    hosts,
    validFrom,
    validUntil,
    authority: issuer,
  })
  const dropped = droppedHosts(join(directory, 'tls.crt'), hosts, new X509Certificate(own.certificate))
  writeFiles(directory, { 'ca.crt': authority.certificate, 'tls.key': own.key, 'tls.crt': own.certificate })
  const until = validUntil.toISOString().slice(0, 10)
  print(`created a certificate in ${directory} for ${hosts.join(', ')}, valid until ${until}\n`)
  if (dropped.length === 0) return
  printMessage(
    `quorate: warning: the replaced certificate also had ${dropped.join(', ')}. Connections to these hosts will fail. ` +
      'If they are in use, run the command again with all hosts\n',
  )
}

/** The hosts of the certificate in `path` that `next` is not valid for. */
function droppedHosts(path: string, hosts: readonly string[], next: X509Certificate): string[] {
  let names = ''
  try {
    names = new X509Certificate(readFileSync(path)).subjectAltName ?? ''
  } catch {
    // A missing or damaged certificate is replaced without a comparison.
  }
  return Array.from(names.matchAll(/(?:DNS|IP Address):([^\s",]+)/g), ([, host = '']) => host).filter(
    (host) => !hosts.includes(host) && !isValidFor(next, host),
  )
}

/** Checks and normalises a host: an IP address, or a name in ASCII that may begin with `*.`. */
function hostOf(written: string): string {
  const address = written.replace(/^\[(.*)\]$/, '$1')
  if (isIP(address) !== 0 && !address.includes('%')) return address
  const name = /[/:\\?#]/.test(written) ? '' : domainToASCII(written.replace(/\.$/, ''))
  if (/^(?:\*\.)?[\w-]{1,63}(?:\.[\w-]{1,63})*$/.test(name) && isIP(name) === 0) return name
  throw invalid(`"${written}" is neither a host name nor an IP address; leave out schemes and ports`)
}

function readAuthority(home: string): KeyPair & { readonly endMs: number } {
  let pair: KeyPair
  let parsed: X509Certificate
  try {
    const read = (name: string): string => readFileSync(join(home, name), 'utf8')
    pair = { certificate: read('ca.crt'), key: read('ca.key') }
    parsed = new X509Certificate(pair.certificate)
    if (!parsed.checkPrivateKey(createPrivateKey(pair.key)))
      throw new Error('ca.key is not the key of ca.crt')
  } catch (error) {
    throw invalid(`the authority in ${home} cannot be used: ${messageOf(error)}`)
  }
  if (parsed.subject !== `CN=${authorityName}`)
    throw invalid(
      `${home}/ca.crt is not from this command: let the tool of that authority sign the certificate`,
    )
  const endMs = Date.parse(parsed.validTo)
  if (endMs < Date.now()) throw invalid(`the authority in ${home} expired at ${parsed.validTo}`)
  return { ...pair, endMs }
}

/** Writes each file atomically, so that a node never reads half of one. Only the owner may read keys. */
function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  try {
    mkdirSync(directory, { recursive: true })
    for (const [name, content] of Object.entries(files)) {
      const next = join(directory, `${name}.new`)
      rmSync(next, { force: true })
      writeFileSync(next, content, { mode: name.endsWith('.key') ? 0o600 : 0o644, flag: 'wx', flush: true })
      renameSync(next, join(directory, name))
    }
  } catch (error) {
    throw invalid(`cannot write to ${directory}: ${messageOf(error)}`)
  }
}
