import assert from 'node:assert/strict'
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { connect } from 'node:tls'
import { AsnConvert } from '@peculiar/asn1-schema'
import { CertificateList, RevokedCertificate } from '@peculiar/asn1-x509'
import { recordingLogger } from '../../../test/support/grpc-server.ts'
import {
  type CertificateOptions,
  createCertificate,
  type KeyPair,
  type TlsServer,
} from '../../base/platform/index.ts'
import { configFromFlags, parseFlags } from '../config/index.ts'
import type { TlsConfig } from '../config/tls-config.ts'
import { revokedSerials } from './revocation-list.ts'
import { createTlsServer, missingHostsOf, renewalProblemOf } from './tls.ts'
import { secureNetwork } from './tls-networks.ts'

const hourMs = 3_600_000

function create(options: Partial<CertificateOptions> = {}): KeyPair {
  return createCertificate({
    name: 'server',
    hosts: ['localhost'],
    use: 'server',
    validFrom: new Date(Date.now() - hourMs),
    validUntil: new Date(Date.now() + hourMs),
    ...options,
  })
}

interface Paths {
  certificate: string
  key: string
}

function createFiles(t: TestContext, { certificate, key }: KeyPair): Paths {
  const directory = mkdtempSync(join(tmpdir(), 'tls-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const files = { certificate: join(directory, 'server.crt'), key: join(directory, 'server.key') }
  writeFileSync(files.certificate, certificate)
  writeFileSync(files.key, key)
  return files
}

/** The configuration that these flags give. */
function configOf(files: Paths | undefined, ...flags: string[]): TlsConfig {
  const own =
    files === undefined ? ['--auto-tls'] : [`--cert-file=${files.certificate}`, `--key-file=${files.key}`]
  const { tls } = configFromFlags(
    parseFlags(['--listen-client-urls=https://127.0.0.1:2379', ...own, ...flags], {}),
  )
  assert.ok(tls !== undefined)
  return tls
}

/** Accepts connections with TLS, sends one byte and closes them. Returns the port. */
async function serve(t: TestContext, tls: TlsServer): Promise<number> {
  const server = createServer((socket) => {
    socket.on('error', () => undefined)
    tls.accept(socket, (secure) => secure.end('.'))
  })
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.after(() => server.close())
  return (server.address() as AddressInfo).port
}

test('a file that cannot be used is an error with its flag, its path and the cause', async (t) => {
  const pair = create()
  const failure = async (change: Partial<Paths>, files = createFiles(t, pair), ...flags: string[]) => {
    try {
      await createTlsServer(configOf({ ...files, ...change }, ...flags), recordingLogger())
      return 'none'
    } catch (error) {
      assert.ok(error instanceof Error)
      return error.message.replaceAll(tmpdir(), '').replaceAll(/\/tls-\w+/g, '')
    }
  }
  const other = createFiles(t, create())
  assert.equal(await failure({}), 'none')
  assert.equal(
    await failure({ key: '/nowhere/server.key' }),
    "--key-file: /nowhere/server.key cannot be read: ENOENT: no such file or directory, open '/nowhere/server.key'",
  )
  assert.equal(
    await failure({ key: other.key }),
    '--key-file: /server.key is not the key of the certificate /server.crt',
  )
  assert.equal(
    await failure({ certificate: other.key }),
    '--cert-file: /server.key has no certificate in PEM format',
  )
  assert.equal(
    await failure({ key: other.certificate }),
    '--key-file: /server.crt has no private key in PEM format',
  )
  const encrypted = createPrivateKey(pair.key)
    .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-256-cbc', passphrase: 'secret' })
    .toString()
  assert.equal(
    await failure({}, createFiles(t, { ...pair, key: encrypted })),
    '--key-file: /server.key must not be encrypted',
  )
  assert.equal(
    await failure({}, other, `--trusted-ca-file=${other.key}`),
    '--trusted-ca-file: /server.key has no certificate in PEM format',
  )
  assert.equal(
    await failure({}, other, `--trusted-ca-file=${other.certificate}`, `--client-crl-file=${other.key}`),
    '--client-crl-file: /server.key has no list of revoked certificates',
  )
})

test('a certificate that clients will refuse causes a warning', async (t) => {
  const warnings = async (options: Partial<CertificateOptions>): Promise<string> => {
    const logger = recordingLogger()
    await createTlsServer(configOf(createFiles(t, create(options))), logger)
    return logger.lines.map(({ fields }) => fields?.note).join()
  }
  assert.equal(await warnings({}), '')
  assert.match(await warnings({ validUntil: new Date(Date.now() - 1_000) }), /server\.crt: it expired at/)
  assert.match(await warnings({ validFrom: new Date(Date.now() + hourMs) }), /it is not valid before/)
  assert.match(await warnings({ hosts: [] }), /it names no host in subjectAltName/)
})

test('new connections use renewed files as soon as they fit together', async (t) => {
  const files = createFiles(t, create({ name: 'old' }))
  const logger = recordingLogger()
  const port = await serve(t, await createTlsServer(configOf(files), logger))
  const nameServed = async (): Promise<string> => {
    const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
    await once(socket, 'secureConnect')
    const { subject } = socket.getPeerCertificate()
    socket.destroy()
    return String(subject.CN)
  }
  const until = async (isReached: () => Promise<boolean>): Promise<void> => {
    const endMs = performance.now() + 10_000
    while (!(await isReached())) {
      assert.ok(performance.now() < endMs, 'the files were not read again')
      await pause(50)
    }
  }
  assert.equal(await nameServed(), 'old')
  const renewed = create({ name: 'new' })
  const replace = (path: string, text: string): void => {
    writeFileSync(`${path}.next`, text)
    renameSync(`${path}.next`, path)
  }
  replace(files.certificate, renewed.certificate)
  await until(async () => {
    assert.equal(await nameServed(), 'old')
    return logger.lines.some(({ event }) => event === 'tls-files-not-renewed')
  })
  replace(files.key, renewed.key)
  await until(async () => (await nameServed()) === 'new')
})

test('a renewed file that cannot be used is a problem until the old one is back', async (t) => {
  const files = createFiles(t, create({ name: 'old' }))
  const server = await createTlsServer(configOf(files), recordingLogger())
  let nowMs = performance.now()
  t.mock.method(performance, 'now', () => nowMs)
  const nextProblem = (): Promise<string | undefined> => {
    nowMs += 2_000
    return renewalProblemOf(server)
  }
  renameSync(files.certificate, `${files.certificate}.old`)
  writeFileSync(files.certificate, 'half')
  assert.match((await nextProblem()) ?? '', /has no certificate in PEM format/)
  renameSync(`${files.certificate}.old`, files.certificate)
  assert.equal(await nextProblem(), undefined)
})

test('a certificate that lacks an advertised host is used, and reported until it is replaced', async (t) => {
  const files = createFiles(t, create({ hosts: ['10.0.0.1'] }))
  const logger = recordingLogger()
  const server = await createTlsServer(configOf(files), logger, ['10.0.0.1', 'fd00::1', 'n1.db.example'])
  let nowMs = performance.now()
  t.mock.method(performance, 'now', () => nowMs)
  const missingWith = (hosts: string[]): Promise<readonly string[]> => {
    const renewed = createFiles(t, create({ hosts }))
    renameSync(renewed.certificate, files.certificate)
    renameSync(renewed.key, files.key)
    nowMs += 2_000
    return missingHostsOf(server)
  }
  assert.deepEqual(await missingHostsOf(server), ['fd00::1', 'n1.db.example'])
  assert.deepEqual(await missingWith(['10.0.0.1', 'fd00::1', '*.db.example']), [])
  assert.deepEqual(await missingWith(['fd00::1', '*.db.example']), ['10.0.0.1'])
  assert.deepEqual(
    logger.lines.flatMap(({ event, fields }) =>
      event === 'tls-certificate-lacks-host' ? fields?.hosts : [],
    ),
    ['fd00::1,n1.db.example', '10.0.0.1'],
  )
})

test('revoked certificates and those for another host are refused', async (t) => {
  const authority = { name: 'authority', ...create({ name: 'authority', use: 'authority' }) }
  const clientFor = (host: string): KeyPair => create({ use: 'client', hosts: [host], authority })
  const [good, wildcard, other, revoked] = [
    'a.test.example',
    '*.test.example',
    'b.test.example',
    'a.test.example',
  ].map(clientFor)
  const files = createFiles(t, create())
  const [ca, list] = [`${files.key}.ca`, `${files.key}.crl`]
  writeFileSync(ca, authority.certificate)
  writeFileSync(list, revocationListOf(revoked as KeyPair))
  const flags = [
    `--trusted-ca-file=${ca}`,
    `--client-crl-file=${list}`,
    '--client-cert-allowed-hostname=a.test.example',
  ]
  const logger = recordingLogger()
  const port = await serve(t, await createTlsServer(configOf(files, ...flags), logger))
  const isServed = async ({ certificate: cert, key }: KeyPair): Promise<boolean> => {
    const socket = connect({ host: '127.0.0.1', port, cert, key, rejectUnauthorized: false })
    socket.on('error', () => undefined)
    const chunks = await socket.toArray().catch(() => [])
    return chunks.length === 1
  }
  const results: boolean[] = []
  for (const pair of [good, wildcard, other, revoked]) results.push(await isServed(pair as KeyPair))
  assert.deepEqual(results, [true, true, false, false])
  const causes = logger.lines.map(({ fields }) => String(fields?.cause).replace(/ [0-9A-F]+$/, ''))
  assert.deepEqual(causes, [
    'client certificate: NOT_FOR a.test.example',
    'client certificate: REVOKED, serial number',
  ])
})

test('--auto-tls creates a certificate for the hosts of the URLs, and the versions are limited', async (t) => {
  const tls = await createTlsServer(configOf(undefined, '--tls-min-version=TLS1.3'), recordingLogger())
  const port = await serve(t, tls)
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false })
  await once(socket, 'secureConnect')
  assert.equal(socket.getPeerCertificate().subjectaltname, 'DNS:localhost, IP Address:127.0.0.1')
  assert.equal(socket.getProtocol(), 'TLSv1.3')
  socket.destroy()
  const old = connect({ host: '127.0.0.1', port, rejectUnauthorized: false, maxVersion: 'TLSv1.2' })
  await assert.rejects(once(old, 'secureConnect'), /protocol version/)
})

test('the network for Kafka clients encrypts, and members are clients of each other', async (t) => {
  const logger = recordingLogger()
  const tls = await createTlsServer(configOf(createFiles(t, create())), logger)
  const network = secureNetwork(tls, logger)
  const ignore = (): void => undefined
  const listener = await network.listen({ host: '127.0.0.1', port: 0 }, (connection) =>
    connection.setHandlers({
      onData: (bytes) => connection.write(bytes),
      onDrain: ignore,
      onClose: ignore,
    }),
  )
  t.after(() => listener.close())
  const connection = await network.connect(listener.address, 5_000)
  const echoed = new Promise<Uint8Array>((resolve, reject) =>
    connection.setHandlers({ onData: resolve, onDrain: ignore, onClose: reject }),
  )
  connection.write(Uint8Array.of(1, 2, 3))
  assert.deepEqual(await echoed, Uint8Array.of(1, 2, 3))
  connection.destroy()
})

/** The fields that are read of a list, in DER. */
function revocationListOf({ certificate }: KeyPair): Buffer {
  const item = (type: number, ...content: Buffer[]): Buffer => {
    const bytes = Buffer.concat(content)
    return Buffer.concat([Buffer.of(type, bytes.length), bytes])
  }
  const time = item(23, Buffer.from('260101000000Z'))
  const serial = item(2, Buffer.from(new X509Certificate(certificate).serialNumber, 'hex'))
  return item(48, item(48, item(48), item(48), time, item(48, item(48, serial, time))))
}

/** Created with `openssl ca -revoke client.crt` and `openssl ca -gencrl`. */
const list = `
-----BEGIN X509 CRL-----
MIHNMHYCAQEwCgYIKoZIzj0EAwIwEjEQMA4GA1UEAwwHdGVzdCBjYRcNMjYxMjIz
MjM0MzA3WhcNMjcwMTIyMjM0MzA3WjAjMCECEAGKEop1q7JIOoc01hXTouwXDTI2
MTIyMzIzNDMwN1qgDjAMMAoGA1UdFAQDAgEBMAoGCCqGSM49BAMCA0cAMEQCIAwq
f4qY7fpu1KuXQv5G4DXnwKWrKJfEeAo6Xyf/bWGlAiAVzPjJVjieyi/F5V3J3k4k
A1a+cUDxt+WSDJlr7VAbgA==
-----END X509 CRL-----
`

test('a list may revoke 10,000 certificates', () => {
  const der = Buffer.from(list.replaceAll(/-----.*-----/g, ''), 'base64')
  const { tbsCertList, signatureAlgorithm, signature } = AsnConvert.parse(der, CertificateList)
  const revocationDate = tbsCertList.thisUpdate
  tbsCertList.revokedCertificates = Array.from(
    { length: 10_000 },
    (_, i) => new RevokedCertificate({ userCertificate: Uint8Array.of(1, i >> 8, i).buffer, revocationDate }),
  )
  const long = AsnConvert.serialize(new CertificateList({ tbsCertList, signatureAlgorithm, signature }))
  assert.equal(revokedSerials(Buffer.from(long)).size, 10_000)
})

test('a list of revoked certificates is read from PEM and DER', () => {
  const serials = new Set(['018A128A75ABB2483A8734D615D3A2EC'])
  const der = Buffer.from(list.replaceAll(/-----.*-----/g, ''), 'base64')
  assert.deepEqual(revokedSerials(Buffer.from(list)), serials)
  assert.deepEqual(revokedSerials(Buffer.from(list + list)), serials)
  assert.deepEqual(revokedSerials(der), serials)
  // A damaged file must not count as an empty list.
  for (let length = 0; length < der.length; length++) {
    assert.throws(
      () => revokedSerials(der.subarray(0, length)),
      /no list of revoked certificates|malformed DER/,
    )
  }
  assert.throws(() => revokedSerials(Buffer.from('a text')), /no list of revoked certificates|malformed DER/)
})
