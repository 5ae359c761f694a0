import assert from 'node:assert/strict'
import test from 'node:test'
import { formatId, isQuorateError } from '../../../base/util/index.ts'
import { memberIdOf } from '../membership/members.ts'
import { dialledAddresses, parseAddress } from './peer-url.ts'

test('different spellings of an address give the same address', () => {
  for (const [text, host] of [
    [' HTTP://Node1.Example:2380/ ', 'node1.example'],
    ['node1.example:2380', 'node1.example'],
    ['http://[2001:DB8:0:0::0001]:2380', '2001:db8::1'],
    ['[::ffff:10.0.0.1]:2380', '::ffff:a00:1'],
  ] as const) {
    assert.deepEqual(parseAddress(text), { host, port: 2380 }, text)
  }
  assert.deepEqual(parseAddress('HTTPS://a:1/'), { host: 'a', port: 1, isSecure: true })
  for (const text of [
    '',
    'http://a',
    'http://a:65536',
    'ftp://a:1',
    '[::1',
    '[1:2]:3',
    'http://a:1/b',
    'http://::1:2',
  ]) {
    assert.throws(
      () => parseAddress(text),
      (error) => isQuorateError(error, 'address-invalid'),
      text,
    )
  }
})

test('a member is reached at all its URLs, or with each scheme at the address that replaces them', () => {
  const urls = ['http://a:1', 'https://b:2']
  const [plain, secure] = urls.map(parseAddress)
  assert.deepEqual(dialledAddresses(urls, undefined), [plain, secure])
  const proxy = { host: 'proxy', port: 3 }
  assert.deepEqual(dialledAddresses(urls, proxy), [proxy, { ...proxy, isSecure: true, certificateHost: 'b' }])
})

test('a member id depends on the exact spelling of its URL, and is the same in all releases', () => {
  const idOf = (url: string): string => formatId(memberIdOf([url], 'etcd-cluster'))
  assert.equal(idOf('http://127.0.0.1:2380'), '348b9c7a7abf9971')
  assert.equal(idOf('http://127.0.0.1:2380/'), '906520099930ffe4')
  assert.equal(idOf('http://Node1.Example:2380'), '5dc84d666cbd67f6')
})
