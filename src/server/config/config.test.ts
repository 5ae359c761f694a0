import assert from 'node:assert/strict'
import type { NetworkInterfaceInfo } from 'node:os'
import test from 'node:test'
import { defaultGroupLimits, parseAddress } from '../../replication/groups/index.ts'
import { advertisedClientUrls, withChosenPorts } from './advertised-urls.ts'
import { configFromFlags, parseFlags } from './index.ts'

test('a snapshot needs 10,000 entries and a full log segment by default, in a server and in a bare node', () => {
  const { snapshotCount, snapshotLogBytesMin, segmentBytesMax } = configFromFlags(parseFlags([], {}))
  assert.deepEqual([snapshotCount, snapshotLogBytesMin, segmentBytesMax], [10_000, 2 ** 26, 2 ** 26])
  assert.equal(defaultGroupLimits.snapshotCount, snapshotCount)
  assert.equal(defaultGroupLimits.snapshotLogBytesMin, snapshotLogBytesMin)
})

test('a server that listens on all addresses advertises one that clients can connect to', () => {
  const args = [
    '--listen-peer-urls',
    'http://10.0.0.5:2380',
    '--listen-client-urls',
    'http://0.0.0.0:2379,http://[::]:2379',
  ]
  const config = configFromFlags(parseFlags(args, {}))
  assert.deepEqual(config.clientAddresses, [parseAddress('0.0.0.0:2379'), parseAddress('[::]:2379')])
  assert.deepEqual(config.advertisedClientUrls, ['http://10.0.0.5:2379'], 'the host of the peer URL')
  assert.match(config.notes.join(), /clients will be sent to http:\/\/10\.0\.0\.5:2379/)
  const explicit = [...args, '--advertise-client-urls', 'http://db.example:2379']
  const { advertisedClientUrls: urls, notes } = configFromFlags(parseFlags(explicit, {}))
  assert.deepEqual([urls, notes], [['http://db.example:2379'], []])
})

test('a member without a reachable peer URL advertises the first external address of its machine', () => {
  const card = (address: string, family: 'IPv4' | 'IPv6', internal = false): NetworkInterfaceInfo =>
    ({ address, family, internal }) as NetworkInterfaceInfo
  const lo = [card('127.0.0.1', 'IPv4', true), card('::1', 'IPv6', true)]
  const v6 = [card('fe80::1', 'IPv6'), card('2001:db8::5', 'IPv6')]
  const v4 = [card('169.254.1.1', 'IPv4'), card('172.17.0.2', 'IPv4')]
  const advertised = (interfaces: Record<string, NetworkInterfaceInfo[]>): string =>
    advertisedClientUrls(
      [parseAddress('0.0.0.0:2379')],
      [parseAddress('127.0.0.1:2380')],
      interfaces,
    ).urls.join()
  assert.equal(advertised({ lo }), 'http://127.0.0.1:2379', 'there is no network')
  assert.equal(advertised({ lo, eth0: v6 }), 'http://[2001:db8::5]:2379')
  assert.equal(advertised({ lo, eth0: v6, eth1: v4 }), 'http://172.17.0.2:2379')
})

test('advertised URLs with port 0 get the port of their own listener', () => {
  const listening = [parseAddress('127.0.0.1:4001'), parseAddress('[::1]:4002')]
  const urls = ['http://127.0.0.1:0', 'http://[::1]:0']
  assert.deepEqual(withChosenPorts(urls, listening), ['http://127.0.0.1:4001', 'http://[::1]:4002'])
  assert.deepEqual(withChosenPorts(['http://db.example:80'], listening), ['http://db.example:80'])
})

test('a request limit above the write limit is allowed, with a note', () => {
  const notes = (size: string): readonly string[] =>
    configFromFlags(parseFlags(['--max-request-bytes', size], {})).notes
  assert.deepEqual(notes('8388608'), [])
  assert.match(notes('16777216').join(), /a write is limited to 8388608 bytes/)
})

test('Kafka clients must authenticate at a URL that begins with SASL', () => {
  const addresses = (urls: string): unknown =>
    configFromFlags(parseFlags(['--listen-kafka-urls', urls, '--auto-tls'], {})).kafkaAddresses
  const place = { host: '127.0.0.1', port: 9092 }
  assert.deepEqual(addresses('SASL_PLAINTEXT://127.0.0.1:9092'), [{ ...place, isLoginRequired: true }])
  const secure = { ...place, isSecure: true }
  assert.deepEqual(addresses('sasl_ssl://127.0.0.1:9092'), [{ ...secure, isLoginRequired: true }])
  assert.deepEqual(addresses('SSL://127.0.0.1:9092'), [secure])
  assert.deepEqual(addresses('127.0.0.1:9092'), [place])
})

test('a member notes that clients can act as members', () => {
  const notes = (...more: string[]): string => {
    const files = ['--cert-file=a', '--key-file=a', '--peer-cert-file=a', '--peer-key-file=a']
    const authorities = ['--trusted-ca-file=ca.crt', '--peer-trusted-ca-file=ca.crt']
    return configFromFlags(parseFlags([...files, ...authorities, ...more], {})).notes.join()
  }
  assert.match(notes(), /clients with a certificate from ca\.crt can act as members/)
  assert.doesNotMatch(notes('--peer-cert-allowed-cn=n1,n2'), /act as members/)
  assert.doesNotMatch(notes('--peer-trusted-ca-file=members.crt'), /act as members/)
})

test('reads and writes of Redis clients cannot ask for more copies than there are', () => {
  const copiesOf = (...args: string[]): unknown => configFromFlags(parseFlags(args, {})).redisCopies
  assert.deepEqual(copiesOf(), { kept: 'all', reads: 'one', writes: 'one' })
  assert.deepEqual(copiesOf('--redis-copies=3', '--redis-read-copies=Quorum', '--redis-write-copies=3'), {
    kept: 3,
    reads: 'quorum',
    writes: 3,
  })
  assert.throws(() => copiesOf('--redis-copies=3', '--redis-write-copies=4'), /a number from 1 to 3/)
  assert.throws(() => copiesOf('--redis-copies=1'), /must be all, or a number from 2 to 9/)
})

test('--clock-error is a duration of at most a second, and 0 by default', () => {
  const errorOf = (...args: string[]): unknown => configFromFlags(parseFlags(args, {})).clockErrorMs
  assert.deepEqual([errorOf(), errorOf('--clock-error=50ms')], [0, 50])
  assert.throws(() => errorOf('--clock-error=2s'), /at most 1s/)
})
