import assert from 'node:assert/strict'
import test from 'node:test'
import { configFromFlags, parseFlags } from '../config/index.ts'
import { clientHostsOf, peerHostsOf } from './advertised-hosts.ts'

function hostsOf(flags: string): string {
  const config = configFromFlags(parseFlags(['--tls-dir=tls', ...flags.trim().split(/\s+/)], {}))
  return `clients ${clientHostsOf(config).join()}; members ${peerHostsOf(config).join()}`
}

test('a certificate needs the advertised hosts of all ports with TLS', () => {
  const flags = `
    --listen-peer-urls=https://0.0.0.0:2380 --initial-advertise-peer-urls=https://peer:2380
    --listen-client-urls=https://0.0.0.0:2379 --advertise-client-urls=https://etcd:2379,https://[fd00::1]:2379
    --listen-kafka-urls=SASL_SSL://0.0.0.0:9092 --advertise-kafka-urls=kafka:9092
    --listen-redis-urls=rediss://0.0.0.0:6379 --advertise-redis-urls=rediss://redis:6379
    --listen-redis-cluster-urls=rediss://0.0.0.0:7379 --advertise-redis-cluster-url=rediss://shards:7379
    --listen-redis-sentinel-urls=rediss://0.0.0.0:26379 --advertise-redis-sentinel-url=rediss://sentinel:26379
    --listen-schema-registry-urls=https://0.0.0.0:8081 --advertise-schema-registry-url=https://schemas:8081`
  assert.equal(hostsOf(flags), 'clients etcd,fd00::1,kafka,redis,shards,sentinel,schemas; members peer')
})

test('a certificate does not need the hosts of plain ports, of a proxy with TLS, or of a socket', () => {
  const mixed = '--listen-client-urls=https://10.0.0.1:2379,http://127.0.0.1:2378,unixs:///run/db.sock'
  assert.equal(hostsOf(mixed), 'clients 10.0.0.1; members ')
  assert.equal(hostsOf('--advertise-client-urls=https://proxy:2379'), 'clients ; members ')
  const switching = '--listen-kafka-urls=PLAINTEXT://10.0.0.1:9092,SSL://10.0.0.1:9092'
  assert.equal(hostsOf(switching), 'clients ; members ')
})
