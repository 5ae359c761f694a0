import assert from 'node:assert/strict'
import test from 'node:test'
import { configFromFlags, parseFlags, type ServerConfig } from './index.ts'

const configOf = (...args: string[]): ServerConfig =>
  configFromFlags(
    parseFlags(
      [
        ...['--tls-dir=/tls/', '--listen-client-urls=https://a:2379', '--listen-peer-urls=https://a:2380'],
        ...['--listen-kafka-urls=SASL_SSL://a:9092', '--listen-redis-urls=rediss://a:6379', ...args],
      ],
      {},
    ),
  )

test('with --tls-dir, members need a certificate and clients need none', () => {
  const { tls, peerTls, notes } = configOf()
  for (const { files } of [tls, peerTls].filter((each) => each !== undefined))
    assert.deepEqual([files?.certificate.path, files?.key.path], ['/tls/tls.crt', '/tls/tls.key'])
  const authorities = [peerTls?.authorities, tls?.authorities, tls?.serverAuthorities]
  assert.deepEqual(
    authorities.map((file) => file?.path),
    ['/tls/ca.crt', undefined, '/tls/ca.crt'],
  )
  assert.deepEqual(notes, [])
})

test('a flag for one file wins over --tls-dir', () => {
  const { tls, peerTls } = configOf('--cert-file=public.crt', '--key-file=public.key')
  assert.deepEqual(
    [tls?.files?.certificate.path, peerTls?.files?.certificate.path],
    ['public.crt', '/tls/tls.crt'],
  )
  assert.equal(tls?.serverAuthorities, undefined)
  assert.throws(() => configOf('--cert-file=public.crt'), /needs --key-file/)
})

test('a listener without TLS beside --tls-dir gets a note', () => {
  const { notes } = configOf(
    '--listen-kafka-urls=a:9092',
    '--listen-redis-urls=REDISS://a:6379,redis://a:6380',
  )
  assert.deepEqual(notes, [
    'clients at a:9092 need no TLS; write SASL_SSL:// to change that',
    'clients at redis://a:6380 need no TLS; write rediss:// to change that',
  ])
})
