// Which certificates a server trusts. openssl makes them: they have extensions that Quorate never writes.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { after, type TestContext } from 'node:test'
import { connect } from 'node:tls'
import { silentLogger } from '../../base/io/index.ts'
import { clientNameOf, type TlsServer } from '../../base/platform/index.ts'
import { configFromFlags, parseFlags } from '../config/index.ts'
import { createTlsServer } from './tls.ts'

const directory = mkdtempSync(join(tmpdir(), 'tls-trust-'))
after(() => rmSync(directory, { recursive: true }))
const read = (file: string): string => readFileSync(join(directory, file), 'utf8')

const authority = 'basicConstraints=critical,CA:TRUE'
const anyUsage = 'extendedKeyUsage=anyExtendedKeyUsage'

/** The file of a certificate has those of its issuers after it. `name` may have a suffix after "-" that is not in the subject. */
function create(name: string, issuer: string | undefined, ...extensions: string[]): string {
  const args = [
    ...'req -config /dev/null -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256'.split(' '),
    ...['-subj', `/CN=${name.replace(/-.*/, '')}`, '-keyout', `${name}.key`],
    ...(issuer === undefined ? [] : ['-CA', `${issuer}.crt`, '-CAkey', `${issuer}.key`]),
    ...extensions.flatMap((extension) => ['-addext', extension]),
  ]
  const own = execFileSync('openssl', args, { cwd: directory, encoding: 'utf8', stdio: 'pipe' })
  writeFileSync(join(directory, `${name}.alone`), own)
  writeFileSync(join(directory, `${name}.crt`), own + (issuer === undefined ? '' : read(`${issuer}.crt`)))
  return name
}

create('root', undefined, authority)
create('ours', 'root', authority)
create('server', 'ours', 'subjectAltName=IP:127.0.0.1', anyUsage)

/** A server that trusts only the intermediate authority "ours", and tells each client its name. */
async function serve(t: TestContext): Promise<{ tls: TlsServer; port: number }> {
  const files = { 'cert-file': 'server.crt', 'key-file': 'server.key', 'trusted-ca-file': 'ours.alone' }
  const flags = Object.entries(files).map(([flag, file]) => `--${flag}=${join(directory, file)}`)
  const config = configFromFlags(
    parseFlags(['--listen-client-urls=https://127.0.0.1:2379', '--client-cert-auth', ...flags], {}),
  )
  const tls = await createTlsServer(config.tls ?? assert.fail(), silentLogger)
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    tls.accept(socket, (secure) => secure.end(clientNameOf(secure) ?? 'nobody'))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  return { tls, port: (server.address() as AddressInfo).port }
}

/** Empty if the server refuses the client. */
async function nameAt(port: number, client: string): Promise<string> {
  const pair = { cert: read(`${client}.crt`), key: read(`${client}.key`) }
  const socket = connect({ host: '127.0.0.1', port, ...pair, rejectUnauthorized: false })
  return (await socket.toArray().catch(() => [])).join('')
}

test('the clients of a trusted intermediate authority are accepted, with all usages that etcd accepts', async (t) => {
  const { port } = await serve(t)
  for (const client of [
    create('plain', 'ours'),
    create('any', 'ours', anyUsage),
    create('encipher', 'ours', 'keyUsage=critical,keyEncipherment', 'extendedKeyUsage=clientAuth'),
    create('below', create('lower', 'ours', authority), anyUsage),
  ]) {
    assert.equal(await nameAt(port, client), client)
  }
})

test('a usage that only etcd accepts hides no other fault of a certificate', async (t) => {
  const { port } = await serve(t)
  const last = create('last', 'ours', `${authority},pathlen:0`)
  const limited = create('limited', 'ours', authority, 'nameConstraints=critical,permitted;DNS:a.example')
  for (const client of [
    create('stranger', create('sister', 'root', authority)),
    create('strangerAny', 'sister', anyUsage),
    create('selfSigned', undefined, anyUsage),
    create('forged', create('ours-forged', undefined, authority), anyUsage),
    create('ofLeaf', 'server', anyUsage),
    create('tooDeep', create('beyond', last, authority), anyUsage),
    create('otherName', limited, anyUsage, 'subjectAltName=DNS:b.example'),
    create('unknown', 'ours', anyUsage, '1.2.3.4=critical,ASN1:NULL'),
    create('forServers', 'ours', 'extendedKeyUsage=serverAuth'),
    create('ofMail', create('mail', 'ours', authority, 'extendedKeyUsage=emailProtection'), anyUsage),
  ]) {
    assert.equal(await nameAt(port, client), '', client)
  }
})

test('a member trusts the servers that it connects to by the same rules', async (t) => {
  const { tls, port } = await serve(t)
  const socket = tls.connect({ host: '127.0.0.1', port }, '127.0.0.1')
  assert.equal((await socket.toArray()).join(''), 'server')
})
