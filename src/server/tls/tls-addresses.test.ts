import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import test from 'node:test'
import { createCertificate } from '../../base/platform/index.ts'
import { addressRefusalOf, type Resolver } from './tls-addresses.ts'

const certificateFor = (...hosts: readonly string[]): X509Certificate => {
  const [validFrom, validUntil] = [new Date(Date.now() - 60_000), new Date(Date.now() + 60_000)]
  return new X509Certificate(
    createCertificate({ name: 'n1', hosts, use: 'member', validFrom, validUntil }).certificate,
  )
}

/** 10.0.0.1 is n1.example, and 10.0.0.2 has no name, but n2.example has this address. */
const resolver: Resolver = {
  reverse: (address) =>
    address === '10.0.0.1' ? Promise.resolve(['N1.db.example.']) : Promise.reject(new Error('ENOTFOUND')),
  lookup: (name) =>
    name === 'n2.example' ? Promise.resolve(['10.0.0.2']) : Promise.reject(new Error('ENOTFOUND')),
}

test('a member may connect from the addresses and names in its certificate, as in etcd', async () => {
  const isAccepted = async (address: string, ...hosts: readonly string[]): Promise<boolean> =>
    (await addressRefusalOf(certificateFor(...hosts), address, resolver)) === undefined
  assert.ok(await isAccepted('10.0.0.1', '10.0.0.1'))
  assert.ok(await isAccepted('::ffff:10.0.0.1', '10.0.0.1'), 'an IPv4 address on an IPv6 socket')
  assert.ok(await isAccepted('2001:db8::1', '2001:db8:0::1'))
  assert.equal(await isAccepted('10.0.0.9', '10.0.0.1'), false)
  assert.ok(await isAccepted('10.0.0.1', '10.0.0.9', 'n1.db.example'), 'one of both is enough')
  assert.ok(await isAccepted('10.0.0.1', '*.example'))
  assert.equal(await isAccepted('10.0.0.1', '*.other'), false)
  assert.ok(await isAccepted('10.0.0.2', 'n2.example'), 'the name has the address')
  assert.equal(await isAccepted('10.0.0.9', 'n2.example'), false)
  assert.ok(await isAccepted('10.0.0.9'), 'the certificate has no hosts')
})
