import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { copyFileSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { temporaryDirectory } from '../../../test/processes/harness.ts'
import { isLeftOut } from '../../../test/support/slow.ts'
import { runCertificates } from './certificates.ts'

function place(t: TestContext): { home: string; tls: string; run(...args: string[]): Promise<void> } {
  const directory = temporaryDirectory(t)
  const [home, tls] = [join(directory, 'authority'), join(directory, 'tls')]
  return {
    home,
    tls,
    run: (...args) => runCertificates([`--authority=${home}`, `--tls-dir=${tls}`, ...args]),
  }
}

test('a certificate is valid for its hosts, as server and client, also after its renewal', async (t) => {
  if (isLeftOut(t)) return
  const { home, tls, run } = place(t)
  await run('10.0.0.1')
  const authority = readFileSync(join(home, 'ca.crt'), 'utf8')
  await run('10.0.0.1,[::1]', 'DB.Example.', '*.nodes.example', 'bücher.example', '--days=99999')
  assert.deepEqual(readdirSync(tls), ['ca.crt', 'tls.crt', 'tls.key'])
  assert.equal(readFileSync(join(tls, 'ca.crt'), 'utf8'), authority)
  const own = new X509Certificate(readFileSync(join(tls, 'tls.crt')))
  assert.equal(
    own.subjectAltName,
    'IP Address:10.0.0.1, IP Address:0:0:0:0:0:0:0:1, DNS:db.example, DNS:*.nodes.example, DNS:xn--bcher-kva.example',
  )
  assert.equal(own.validTo, new X509Certificate(authority).validTo)
  for (const key of [join(tls, 'tls.key'), join(home, 'ca.key')]) assert.equal(statSync(key).mode & 0o077, 0)
  for (const purpose of ['sslserver', 'sslclient'])
    execFileSync('openssl', ['verify', '-x509_strict', '-purpose', purpose, '-CAfile', 'ca.crt', 'tls.crt'], {
      cwd: tls,
    })
})

test('a renewal warns of the hosts that it drops', async (t) => {
  const { run } = place(t)
  const write = t.mock.method(process.stderr, 'write', () => true)
  await run('10.0.0.1', '10.0.0.2', '::1', 'a.db.example', '*.nodes.example', '*.old.example')
  await run('10.0.0.1', '::1', '*.db.example', '*.nodes.example')
  await run('10.0.0.1', '::1', '*.db.example', '*.nodes.example', 'more')
  assert.equal(write.mock.callCount(), 1)
  assert.match(
    String(write.mock.calls[0]?.arguments[0]),
    /also had 10\.0\.0\.2, \*\.old\.example\. Connections/,
  )
})

test('what would lock out the nodes or expose the authority is refused', async (t) => {
  if (isLeftOut(t)) return
  const { home, tls, run } = place(t)
  await assert.rejects(run(), /name the hosts/)
  for (const host of ['https://a', 'a:2379', '10.0.1', 'a b', '*'])
    await assert.rejects(run(host), /neither a host/)
  await assert.rejects(run('a', `--authority=${tls}`), /must be outside/)
  await run('a')
  copyFileSync(join(tls, 'tls.key'), join(home, 'ca.key'))
  await assert.rejects(run('a'), /ca\.key is not the key of ca\.crt/)
  rmSync(home, { recursive: true })
  await assert.rejects(run('a'), /a new one would lock out/)
})
