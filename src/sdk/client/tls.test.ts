import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { isLeftOut } from '../../../test/support/slow.ts'
import { createCertificate } from '../../base/platform/index.ts'
import { connect, openQuorate } from '../../index.ts'

const validity = { validFrom: new Date(Date.now() - 60_000), validUntil: new Date(Date.now() + 3_600_000) }
const authority = {
  name: 'authority',
  ...createCertificate({ name: 'authority', hosts: [], use: 'authority', ...validity }),
}
const server = createCertificate({
  name: 'server',
  hosts: ['db.internal', '192.0.2.7'],
  use: 'server',
  authority,
  ...validity,
})
const client = createCertificate({ name: 'client', hosts: [], use: 'client', authority, ...validity })

test('the client uses TLS, and trusts only a server with the right name and authority', async (t) => {
  if (isLeftOut(t)) return
  const directory = mkdtempSync(join(tmpdir(), 'quorate-client-tls-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  const file = (name: string, content: string): string => {
    writeFileSync(join(directory, name), content)
    return join(directory, name)
  }
  const ca = file('ca.pem', authority.certificate)
  const node = await openQuorate({
    listen: 'https://127.0.0.1:0',
    listenRedis: 'rediss://127.0.0.1:0',
    flags: {
      'cert-file': file('server.pem', server.certificate),
      'key-file': file('server-key.pem', server.key),
      'trusted-ca-file': ca,
      'client-cert-auth': true,
    },
  })
  t.after(() => node.close())
  const { host } = new URL(node.clientUrl ?? '')
  const identity = { cert: client.certificate, key: client.key }

  const cases: readonly [RegExp | undefined, Parameters<typeof connect>[1]][] = [
    [undefined, { tls: { ca, ...identity, serverName: 'db.internal' } }],
    [undefined, { tls: { ca: authority.certificate, ...identity, serverName: 'db.internal' } }],
    [undefined, { tls: { ca, ...identity, serverName: '192.0.2.7' } }],
    [/does not match/, { tls: { ca, ...identity, serverName: '192.0.2.8' } }],
    [/does not match/, { tls: { ca, ...identity } }],
    [/certificate/, { tls: { ...identity, serverName: 'db.internal' } }],
    [/may not speak HTTP\/2, or only with TLS/, {}],
    [/may need a client certificate/, { tls: { ca, serverName: 'db.internal' } }],
    [/no such file/, { tls: { ca: join(directory, 'missing.pem') } }],
  ]
  for (const [error, options] of cases) {
    await using store = connect(host, options)
    if (error === undefined) assert.ok((await store.put('a', 'b')).revision > 0)
    else await assert.rejects(store.put('a', 'b'), { code: 'connect-failed', message: error })
  }
  await using trusting = connect(host, cases[0]?.[1])
  assert.equal(await trusting.findRedisUrl(), node.redisUrl)
  assert.deepEqual(await trusting.versions.put('a', 'b', { context: '' }), { count: 1 })
})

test('the client connects to a Unix socket', async (t) => {
  if (isLeftOut(t)) return
  const directory = mkdtempSync(join(tmpdir(), 'quorate-client-socket-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  const flags = { 'listen-client-urls': `unix://${directory}/node.sock` }
  const node = await openQuorate({ flags })
  t.after(() => node.close())
  await using store = connect(`unix:${directory}/node.sock`)
  assert.ok((await store.put('a', 'b')).revision > 0)
})
