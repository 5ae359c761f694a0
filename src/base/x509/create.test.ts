import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import test from 'node:test'
import { createCertificate } from './create.ts'

test('OpenSSL reads the names, hosts, uses and times of a created certificate, and verifies it', () => {
  // From 2050 on, a time has another encoding.
  const validity = {
    validFrom: new Date('2049-12-31T23:59:59Z'),
    validUntil: new Date('2050-01-01T00:00:00Z'),
  }
  const authority = {
    name: 'Zürich',
    ...createCertificate({ name: 'Zürich', hosts: [], use: 'authority', ...validity }),
  }
  const addresses = ['127.0.0.1', '::1', '::ffff:127.0.0.2']
  const pair = createCertificate({
    name: 'n1',
    hosts: ['localhost', ...addresses],
    use: 'member',
    authority,
    ...validity,
  })
  const [issuer, member] = [new X509Certificate(authority.certificate), new X509Certificate(pair.certificate)]
  assert.deepEqual([member.subject, member.issuer, member.ca, issuer.ca], ['CN=n1', 'CN=Zürich', false, true])
  assert.deepEqual({ validFrom: member.validFromDate, validUntil: member.validToDate }, validity)
  assert.deepEqual(member.keyUsage, ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'])
  assert.equal(member.checkHost('localhost'), 'localhost')
  for (const address of addresses) assert.equal(member.checkIP(address), address)
  assert.ok(member.checkIssued(issuer) && member.verify(issuer.publicKey))
})
