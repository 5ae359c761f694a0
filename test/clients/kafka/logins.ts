// Runs unmodified Kafka clients that have to authenticate, against a server that it starts:
//   node --test --test-force-exit test/clients/kafka/logins.ts
// Those of Java run when KAFKA_CLIENTS names them, because they need Maven.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { promisify } from 'node:util'
import { Producer, stringSerializers } from '@platformatic/kafka'
import { Etcd3 } from 'etcd3'
import { Kafka, logLevel, type SASLOptions } from 'kafkajs'
import { briefJava, kafkaClassPath } from '../../../bench/kafka-java.ts'
import { nodeOfCommand, waitReady } from '../../processes/harness.ts'
import { freePorts } from '../../support/ports.ts'
import { program } from '../../support/program.ts'
import { javaTool } from './java-claims.ts'
import { runKcat } from './kcat.ts'

const deadlineMs = 30_000
const host = '127.0.0.1'
const directory = mkdtempSync(join(tmpdir(), 'logins-'))
const [etcd = 0, kafka = 0, peers = 0] = await freePorts(3)
const broker = `${host}:${kafka}`
const node = nodeOfCommand('n1', `${host}:${etcd}`, join(directory, 'data'), [
  process.execPath,
  program,
  `--data-dir=${join(directory, 'data')}`,
  `--listen-client-urls=http://${host}:${etcd}`,
  `--listen-kafka-urls=SASL_PLAINTEXT://${broker}`,
  `--listen-peer-urls=http://${host}:${peers}`,
])
const passwords = { root: 'secret', ann: 'pencil' } as const
type User = keyof typeof passwords
const mechanisms = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512'] as const
type Mechanism = (typeof mechanisms)[number]
let token = ''

/** Runs a command of the product. */
function quorate(
  user: User,
  args: readonly string[],
  stdin = '',
  password: string = passwords[user],
): Promise<string> {
  const env = { ...process.env, QUORATE_USER: user, QUORATE_PASSWORD: password, QUORATE_BROKERS: broker }
  return new Promise((resolve, reject) => {
    const child = execFile(
      process.execPath,
      [program, ...args],
      { timeout: deadlineMs, env },
      (error, stdout, stderr) => (error ? reject(new Error(stderr)) : resolve(stdout)),
    )
    child.stdin?.end(stdin)
  })
}

test.before(async () => {
  node.start()
  await waitReady(node.endpoint, deadlineMs, node)
  const hosts = `http://${host}:${etcd}`
  const open = new Etcd3({ hosts })
  for (const [user, password] of Object.entries(passwords)) await open.user(user).create(password)
  await open
    .role('root')
    .create()
    .catch(() => undefined)
  await open.user('root').addRole('root')
  await open.auth.authEnable()
  open.close()
  const closed = new Etcd3({ hosts, auth: { username: 'ann', password: passwords.ann } })
  token = (await closed.auth.authenticate({ name: 'ann', password: passwords.ann })).token
  closed.close()
  await quorate('root', ['topic', 'create', 'orders'])
  await quorate('root', ['topic', 'create', 'secrets'])
  const acl = (operation: string, resource: string, name: string): string[] => [
    'acl',
    'allow',
    'ann',
    operation,
    resource,
    name,
  ]
  await quorate('root', acl('read', 'topic', 'orders'))
  await quorate('root', acl('write', 'topic', 'orders'))
  await quorate('root', acl('read', 'group', 'billing'))
})

test.after(async () => {
  await node.end('SIGTERM')
  rmSync(directory, { recursive: true, force: true })
})

for (const mechanism of mechanisms) {
  test(`kcat with ${mechanism}`, async () => {
    const options = (password: string): string[] => [
      ...['-X', 'security.protocol=SASL_PLAINTEXT', '-X', `sasl.mechanisms=${mechanism}`],
      ...['-X', 'sasl.username=ann', '-X', `sasl.password=${password}`],
    ]
    const record = `kcat ${mechanism}`
    const produced = await runKcat([broker], ['-P', '-t', 'orders', ...options('pencil')], `${record}\n`)
    assert.equal(produced.code, 0, produced.stderr)
    const consumed = await runKcat([broker], ['-C', '-t', 'orders', '-e', '-q', ...options('pencil')])
    assert.ok(consumed.stdout.split('\n').includes(record), consumed.stderr)
    const refused = await runKcat([broker], ['-C', '-t', 'secrets', '-e', ...options('pencil')])
    assert.match(refused.stderr, /Topic authorization failed/)
    const unknown = await runKcat([broker], ['-L', '-m', '3', ...options('wrong')])
    assert.notEqual(unknown.code, 0)
    assert.match(unknown.stderr, /[Aa]uthentication fail/)
  })

  test(`kafkajs with ${mechanism}`, async () => {
    const client = (password: string): Kafka => {
      const sasl = { mechanism: mechanism.toLowerCase(), username: 'ann', password } as SASLOptions
      return new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, retry: { retries: 0 }, sasl })
    }
    await sendWithKafkajs(client('pencil'), 'orders')
    await assert.rejects(sendWithKafkajs(client('pencil'), 'secrets'), /Not authorized to access topics/)
    await assert.rejects(sendWithKafkajs(client('wrong'), 'orders'), /[Aa]uthentication failed/)
  })

  test(`@platformatic/kafka with ${mechanism}`, async () => {
    await sendWithPlatformatic({ mechanism, username: 'ann', password: 'pencil' }, 'orders')
    await assert.rejects(sendWithPlatformatic({ mechanism, username: 'ann', password: 'pencil' }, 'secrets'))
    await assert.rejects(sendWithPlatformatic({ mechanism, username: 'ann', password: 'wrong' }, 'orders'))
  })

  test(`the commands for topics with ${mechanism}`, async () => {
    const flag = ['--sasl-mechanism', mechanism]
    await quorate('ann', ['produce', 'orders', ...flag], `quorate ${mechanism}\n`)
    assert.match(
      await quorate('ann', ['consume', 'orders', '--until-end', ...flag]),
      new RegExp(`quorate ${mechanism}`),
    )
    await assert.rejects(
      quorate('ann', ['produce', 'secrets', ...flag], 'a\n'),
      /authorization failed|no permission/,
    )
    await assert.rejects(quorate('ann', ['topic', 'list', ...flag], '', 'wrong'), /Authentication failed/)
  })
}

test('a token of etcd, with kafkajs and @platformatic/kafka', async () => {
  const sasl = { mechanism: 'oauthbearer', oauthBearerProvider: async () => ({ value: token }) } as const
  await sendWithKafkajs(new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, sasl }), 'orders')
  await sendWithPlatformatic({ mechanism: 'OAUTHBEARER', token }, 'orders')
  await assert.rejects(sendWithPlatformatic({ mechanism: 'OAUTHBEARER', token: `${token}x` }, 'orders'))
})

test('a client without a login loses its connection', async () => {
  const { code, stderr } = await runKcat([broker], ['-L', '-m', '3'])
  assert.notEqual(code, 0)
  assert.match(stderr, /Disconnected|[Ff]ailed to acquire metadata/)
})

test("Kafka's own tools", { skip: !process.env.KAFKA_CLIENTS?.includes('java') }, async () => {
  const run = javaTool([broker])
  const configuration = (user: User, mechanism: Mechanism, password: string = passwords[user]): string[] => {
    const kind = mechanism === 'PLAIN' ? 'plain.PlainLoginModule' : 'scram.ScramLoginModule'
    const path = join(directory, `${user}-${mechanism}-${password}.properties`)
    const login = `org.apache.kafka.common.security.${kind} required username="${user}" password="${password}";`
    writeFileSync(
      path,
      `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\nsasl.jaas.config=${login}\n`,
    )
    return ['--command-config', path]
  }
  for (const mechanism of mechanisms) {
    const list = await run('TopicCommand', ['--list', ...configuration('ann', mechanism)])
    assert.deepEqual(list.split('\n').filter(Boolean), ['orders'])
  }
  const root = configuration('root', 'SCRAM-SHA-512')
  const rule = [
    '--topic',
    'se',
    '--resource-pattern-type',
    'prefixed',
    '--allow-principal',
    'User:ann',
    '--operation',
    'Read',
  ]
  await run('AclCommand', ['--add', ...rule, ...root])
  assert.match(await run('AclCommand', ['--list', ...root]), /principal=User:ann, host=\*, operation=READ/)
  assert.match(await run('TopicCommand', ['--list', ...configuration('ann', 'PLAIN')]), /secrets/)
  await run('AclCommand', ['--remove', '--force', ...rule, ...root])
  assert.ok(!(await run('TopicCommand', ['--list', ...configuration('ann', 'PLAIN')])).includes('secrets'))
  await assert.rejects(
    run('AclCommand', ['--list', ...configuration('ann', 'PLAIN')]),
    /ClusterAuthorizationException/,
  )
  await assert.rejects(
    run('TopicCommand', ['--list', ...configuration('ann', 'PLAIN', 'wrong')]),
    /Authentication failed: Invalid username or password/,
  )
  const ann = ['--entity-type', 'users', '--entity-name', 'ann', ...root]
  // This tool is a part of the broker.
  const tool = ['-cp', kafkaClassPath(), 'kafka.admin.ConfigCommand', '--bootstrap-server', broker, ...ann]
  const configs = (...args: string[]) =>
    promisify(execFile)('java', [...briefJava, ...tool, ...args], { timeout: 4 * deadlineMs })
  await configs('--alter', '--add-config', 'producer_byte_rate=200000')
  assert.match((await configs('--describe')).stdout, /'ann' are producer_byte_rate=200000/)
})

async function sendWithKafkajs(kafka: Kafka, topic: string): Promise<void> {
  const producer = kafka.producer({ retry: { retries: 0 } })
  try {
    await producer.connect()
    await producer.send({ topic, messages: [{ value: 'kafkajs' }] })
  } finally {
    await producer.disconnect()
  }
}

type PlatformaticLogin = NonNullable<ConstructorParameters<typeof Producer>[0]['sasl']>

async function sendWithPlatformatic(sasl: PlatformaticLogin, topic: string): Promise<void> {
  const producer = new Producer({
    clientId: 'logins',
    bootstrapBrokers: [broker],
    serializers: stringSerializers,
    retries: 0,
    sasl,
  })
  try {
    await producer.send({ messages: [{ topic, value: 'platformatic' }] })
  } finally {
    await producer.close()
  }
}
