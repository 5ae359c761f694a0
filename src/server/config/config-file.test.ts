import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { isQuorateError } from '../../base/util/index.ts'
import { settingsIn } from './config-file.ts'
import { configFromFlags, parseFlags, readConfigFile, type ServerConfig } from './index.ts'

async function configOf(...lines: readonly string[]): Promise<ServerConfig> {
  return configFromFlags(parseFlags([], {}, await settingsIn(lines.join('\n'), 'etcd.yml')))
}

async function failureOf(...lines: readonly string[]): Promise<string> {
  try {
    await configOf(...lines)
    return 'none'
  } catch (error) {
    assert.ok(isQuorateError(error, 'flag-invalid', 'flag-unknown', 'flag-unsupported'))
    return error.message
  }
}

test('keys are flags, and the sections for TLS have shorter names', async () => {
  const config = await configOf(
    '# A comment',
    "name: 'n1'",
    'data-dir: /var/lib/etcd',
    'wal-dir:',
    'snapshot-count: 5000',
    'quota-backend-bytes: 0',
    'listen-client-urls: https://10.0.0.1:2379,http://127.0.0.1:2379',
    'listen-peer-urls: https://10.0.0.1:2380',
    'initial-cluster: >-',
    '  n1=https://10.0.0.1:2380,',
    '  n2=https://10.0.0.2:2380',
    'strict-reconfig-check: true',
    'experimental-initial-corrupt-check: yes',
    'watch-progress-notify-interval: 5000000000',
    'log-outputs: [stderr]',
    'cipher-suites: [',
    '  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,',
    '  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384',
    ']',
    'client-transport-security:',
    '  cert-file: server.crt',
    '  key-file: server.key',
    '  client-cert-auth: true',
    '  trusted-ca-file: ca.crt',
    '  auto-tls: false',
    'peer-transport-security:',
    '  cert-file: peer.crt',
    '  key-file: peer.key',
    '  client-cert-auth: true',
    '  trusted-ca-file: peer-ca.crt',
    '  allowed-cn: [n1, n2]',
  )
  assert.equal(config.name, 'n1')
  assert.equal(config.dataDirectory, '/var/lib/etcd')
  assert.equal(config.snapshotCount, 5_000)
  assert.equal(config.progressNotifyMs, 5_000)
  assert.deepEqual(
    config.initialCluster.map(({ name }) => name),
    ['n1', 'n2'],
  )
  assert.equal(config.tls?.authorities?.path, 'ca.crt')
  assert.match(config.tls?.ciphers ?? '', /:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-RSA-AES256-GCM-SHA384$/)
  assert.equal(config.peerTls?.authorities?.path, 'peer-ca.crt')
  assert.deepEqual(config.peerTls?.allowedNames, ['n1', 'n2'])
})

test('a section can be an alias, or merge others and replace some of their keys', async () => {
  const peerValues = async (...lines: readonly string[]): Promise<string[]> => {
    const client =
      'client-transport-security: &tls { cert-file: a.crt, key-file: a.key, trusted-ca-file: ca.crt }'
    const settings = await settingsIn([client, ...lines].join('\n'), 'etcd.yml')
    return settings.slice(3).map(({ name, value }) => `${name}=${value}`)
  }
  assert.deepEqual(await peerValues('peer-transport-security: *tls'), [
    'peer-cert-file=a.crt',
    'peer-key-file=a.key',
    'peer-trusted-ca-file=ca.crt',
  ])
  assert.deepEqual(
    await peerValues(
      'peer-transport-security:',
      '  cert-file: b.crt',
      '  <<: [{ key-file: b.key }, *tls]',
      '  trusted-ca-file:',
    ),
    ['peer-cert-file=b.crt', 'peer-key-file=b.key'],
  )
  assert.deepEqual(await peerValues('peer-transport-security:'), [])
})

test('a section that has no keys in it is refused, because it would turn TLS off', async () => {
  for (const [value, message] of [
    ['[cert-file: a.crt]', /^etcd\.yml:1: a section needs lines/],
    ['cert-file=a.crt', /^etcd\.yml:1: a section needs lines/],
    ['*tls', /^etcd\.yml:1: no anchor comes before this alias/],
    ['&tls { <<: *tls }', /^etcd\.yml:1: << merges a map into itself/],
  ] as const)
    assert.match(await failureOf(`client-transport-security: ${value}`), message)
})

test('lines that samples and tools write are accepted, with a note if they have no effect', async () => {
  const { notes, snapshotCount } = await configOf(
    'enable-v2: true',
    'socket-options: { reuse-address: true, reuse-port: true }',
    'snapshot-count: 1.5e+06',
    'client-transport-security: { ca-file: }',
    'peer-transport-security: { ca-file: "" }',
  )
  assert.equal(snapshotCount, 1_500_000)
  assert.deepEqual(notes, [
    'etcd.yml:1: enable-v2 has no effect: there is no v2 API',
    'etcd.yml:2: socket-options.reuse-port has no effect: a port belongs to one process',
  ])
  assert.match(await failureOf('client-transport-security: { ca-file: ca.crt }'), /--trusted-ca-file/)
})

test('a mistake is reported with its line and the nearest key', async () => {
  assert.equal(
    await failureOf(
      'name: n1',
      'listen-client-url: http://127.0.0.1:2379',
      'peer-transport-security:',
      '  cert: a.crt',
    ),
    [
      'etcd.yml:2: listen-client-url is not a key; did you mean listen-client-urls?',
      'etcd.yml:4: peer-transport-security.cert is not a key; did you mean cert-file?',
    ].join('\n'),
  )
  assert.equal(
    await failureOf('election-timeout: soon'),
    'etcd.yml:1: election-timeout: must be from 50 to 600000 milliseconds, such as 500 or 1s, not "soon"',
  )
  assert.match(await failureOf('name: n1', 'wal-dir: /wal'), /^etcd\.yml:2: wal-dir is a flag of etcd that/)
  assert.match(await failureOf('name: n1', 'name: n2'), /^etcd\.yml: Map keys must be unique at line 2/)
  assert.match(await failureOf('--name n1'), /^etcd\.yml has no lines like "name: n1"$/)
  // A failed export may leave an empty file. With it, etcd starts a new cluster.
  assert.equal(await failureOf('# Nothing'), 'etcd.yml has no settings')
})

test('a file in UTF-16 may have either byte order', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'config-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'etcd.yml')
  writeFileSync(path, Buffer.from('\ufeffname: n1\n', 'utf16le').swap16())
  const args = ['--config-file', path]
  assert.equal(configFromFlags(parseFlags(args, {}, await readConfigFile(args, {}))).name, 'n1')
})

test('all other flags are ignored beside the file, with a note, as in etcd', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'config-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'etcd.yml')
  // As Notepad saves it.
  writeFileSync(path, '\ufeffname:\u00a0n1\r\nheartbeat-interval: 50\r\n', 'utf16le')
  const args = ['--force-new-cluster', '--config-file', path, '--name=n2']
  const variables = { ETCD_HEARTBEAT_INTERVAL: '70', ETCD_UNRELATED: '1' }
  const { name, heartbeatMs, notes } = configFromFlags(
    parseFlags(args, variables, await readConfigFile(args, variables)),
  )
  assert.deepEqual([name, heartbeatMs], ['n1', 50])
  assert.deepEqual(notes, [
    'beside a configuration file, these have no effect: ETCD_HEARTBEAT_INTERVAL, --force-new-cluster, --name',
  ])
  assert.equal(await readConfigFile([], {}), undefined)
  assert.ok(await readConfigFile([], { ETCD_CONFIG_FILE: path }))
  await assert.rejects(
    readConfigFile(['--config-file=/nowhere/a.yml'], {}),
    /^QuorateError: --config-file: ENOENT/,
  )
  assert.throws(() => parseFlags(args, {}), /only a server of its own reads such a file/)
})
