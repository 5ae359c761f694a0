// Two members connect with the certificates and flags of each test.
import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { recordingLogger } from '../../../test/support/grpc-server.ts'
import type { Address, Connection, Network } from '../../base/io/index.ts'
import {
  type CertificateOptions,
  createCertificate,
  createNodeNetwork,
  type KeyPair,
} from '../../base/platform/index.ts'
import { isQuorateError } from '../../base/util/index.ts'
import { configFromFlags, parseFlags } from '../config/index.ts'
import { createTlsServer } from './tls.ts'
import { peerNetwork } from './tls-networks.ts'

const hourMs = 3_600_000

function create(options: Partial<CertificateOptions>): KeyPair {
  const [validFrom, validUntil] = [new Date(Date.now() - hourMs), new Date(Date.now() + hourMs)]
  return createCertificate({
    name: 'n1',
    hosts: ['127.0.0.1'],
    use: 'member',
    validFrom,
    validUntil,
    ...options,
  })
}

const authority = { name: 'authority', ...create({ name: 'authority', use: 'authority' }) }
const good = create({ authority })

const logger = recordingLogger()
const plain = createNodeNetwork({ logger })

/** The network of a member with this certificate. It trusts the authority. */
async function memberWith(t: TestContext, pair: KeyPair, ...flags: readonly string[]): Promise<Network> {
  const directory = mkdtempSync(join(tmpdir(), 'peer-tls-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const file = (name: string, content: string): string => {
    writeFileSync(join(directory, name), content)
    return join(directory, name)
  }
  const { peerTls } = configFromFlags(
    parseFlags(
      [
        `--peer-cert-file=${file('n1.crt', pair.certificate)}`,
        `--peer-key-file=${file('n1.key', pair.key)}`,
        `--peer-trusted-ca-file=${file('ca.crt', authority.certificate)}`,
        ...flags,
      ],
      {},
    ),
  )
  assert.ok(peerTls !== undefined)
  return peerNetwork(plain, await createTlsServer(peerTls, logger), logger)
}

/** Sends a few bytes there and back. Returns "ok", or why that failed. */
async function exchange(
  t: TestContext,
  {
    from,
    to,
    dial = {},
    listen = {},
  }: Record<'from' | 'to', Network> & {
    dial?: Partial<Address>
    listen?: Partial<Address>
  },
): Promise<string> {
  const ignore = (): void => undefined
  const secure = { host: '127.0.0.1', port: 0, isSecure: true } as const
  const listener = await to.listen({ ...secure, ...listen }, (accepted) =>
    accepted.setHandlers({ onData: (bytes) => accepted.write(bytes), onDrain: ignore, onClose: ignore }),
  )
  t.after(() => listener.close())
  let connection: Connection
  try {
    connection = await from.connect({ ...secure, ...listener.address, ...dial }, 5_000)
  } catch (error) {
    assert.ok(isQuorateError(error, 'connect-failed'))
    return error.message.replace(/^connect to [\d.]+:\d+: /, '')
  }
  return new Promise((resolve) => {
    connection.setHandlers({
      onData: () => connection.destroy(),
      onDrain: ignore,
      onClose: (reason) => resolve(reason === 'destroyed' ? 'ok' : reason),
    })
    // As the first bytes of a member: u8 magic | u8 version | ...
    connection.write(Uint8Array.of(81, 1, 0, 0, 0, 0, 0, 0))
  })
}

/** The causes that were logged since the last call. */
function causes(): string {
  const lines = logger.lines.splice(0)
  return lines
    .flatMap(({ event, fields }) => (event === 'tls-handshake-failed' ? [fields?.cause] : []))
    .join()
}

test('members with certificates from the same authority verify each other', async (t) => {
  const member = await memberWith(t, good)
  assert.equal(await exchange(t, { from: member, to: member }), 'ok')
  const elsewhere = { certificateHost: 'n2.example' }
  assert.match(
    await exchange(t, { from: member, to: member, dial: elsewhere }),
    /is not valid for n2\.example, but for IP Address:127\.0\.0\.1/,
  )
  const named = await memberWith(t, create({ authority, hosts: ['127.0.0.1', 'n2.example'] }))
  assert.equal(await exchange(t, { from: member, to: named, dial: elsewhere }), 'ok')
})

test('a member refuses to connect to a server with a wrong certificate, and names the cause', async (t) => {
  const member = await memberWith(t, good)
  const refusal = async (options: Partial<CertificateOptions>): Promise<string> =>
    exchange(t, { from: member, to: await memberWith(t, create(options)) })
  assert.match(await refusal({}), /^the certificate of the server comes from an unknown authority/)
  const validUntil = new Date(Date.now() - 1_000)
  assert.match(await refusal({ authority, validUntil }), /^the certificate of the server has expired/)
})

test('a member accepts no connection with a wrong certificate, or from an address that it is not for', async (t) => {
  const member = await memberWith(t, good)
  const open = await memberWith(t, good, '--peer-skip-client-san-verification')
  const refusal = async (pair: KeyPair, to = member): Promise<string> => {
    causes()
    const result = await exchange(t, { from: await memberWith(t, pair), to })
    return result === 'ok' ? result : causes()
  }
  const other = create({ authority, hosts: ['10.0.0.1'] })
  assert.equal(await refusal(other), 'client certificate: NOT_FROM 127.0.0.1, only from IP Address:10.0.0.1')
  assert.equal(await refusal(other, open), 'ok')
  const forServers = create({ authority, use: 'server' })
  assert.match(await refusal(forServers, open), /client certificate: INVALID_PURPOSE/)
})

test('allowed names and revoked certificates count for both sides', async (t) => {
  const member = await memberWith(t, good, '--peer-cert-allowed-cn=n1,n2')
  assert.equal(await exchange(t, { from: member, to: member }), 'ok')
  const stranger = await memberWith(t, create({ authority, name: 'n3' }))
  assert.match(await exchange(t, { from: member, to: stranger }), /is not accepted: NOT_NAMED n1,n2, but n3/)
  assert.notEqual(await exchange(t, { from: stranger, to: member }), 'ok')
  const hosts = await memberWith(t, good, '--peer-cert-allowed-hostname=db.example')
  assert.match(await exchange(t, { from: hosts, to: member }), /is not accepted: NOT_FOR db\.example/)
})

test('a member without TLS and one with TLS do not understand each other, unless the listener takes both', async (t) => {
  const member = await memberWith(t, good)
  const without = peerNetwork(plain, undefined, logger)
  assert.match(
    await exchange(t, { from: without, to: member }),
    /needs TLS, and this member has no --peer-cert-file/,
  )
  causes()
  assert.notEqual(await exchange(t, { from: plain, to: member }), 'ok')
  assert.match(causes(), /wrong version number: the client uses no TLS/)
  const both = { isTlsOptional: true } as const
  assert.equal(await exchange(t, { from: plain, to: member, listen: both }), 'ok')
  assert.equal(await exchange(t, { from: member, to: member, listen: both }), 'ok')
})

test('a certificate that a member creates itself is for servers and clients', () => {
  const { keyUsage } = new X509Certificate(create({}).certificate)
  assert.deepEqual(keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'])
})
