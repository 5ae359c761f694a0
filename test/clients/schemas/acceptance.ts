// Real clients of the schema registry against `quorate cluster` with its default ports: `npm run qualify -- schemas`.
// Each client writes each type, with a reference, and the others read it.
import assert from 'node:assert/strict'
import { execFile, execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { promisify } from 'node:util'
import { eventually, type Program, startProgram, temporaryDirectory } from '../../processes/harness.ts'
import { createTopic, kafkajsClient } from '../kafka/kafkajs.ts'

type Client = 'python' | 'confluent' | 'kafkajs'

interface Written {
  readonly writer: Client
  readonly type: string
  readonly topic: string
  readonly order: object
  /** In base64. */
  readonly bytes: string
}

const run = promisify(execFile)
const commandMsMax = 120_000
const folder = import.meta.dirname
const names: readonly Client[] = ['python', 'confluent', 'kafkajs']
const types = ['AVRO', 'PROTOBUF', 'JSON']
const ports = [8081, 18081, 28081]
const allUrls = ports.map((port) => `http://127.0.0.1:${port}`)
const brokers = ['127.0.0.1:9092', '127.0.0.1:19092', '127.0.0.1:29092']

/** Runs the programs that use the clients. */
class Clients {
  urls: readonly string[] = allUrls
  login: string | undefined
  readonly #descriptors: string

  constructor(directory: string) {
    const set = join(directory, 'descriptors')
    execFileSync('python3', [
      '-m',
      'grpc_tools.protoc',
      `-I${folder}`,
      '--include_imports',
      `-o${set}`,
      'shop/order.proto',
    ])
    this.#descriptors = readFileSync(set, 'base64')
  }

  async ask(client: Client, records: readonly object[], registers = true): Promise<unknown[]> {
    const task = JSON.stringify({ ...this, descriptors: this.#descriptors, records, registers })
    const { stdout } = await (client === 'python'
      ? run('python3', [join(folder, 'client.py'), task])
      : run(process.execPath, [join(folder, 'node-clients.cjs'), client, task]))
    return JSON.parse(stdout)
  }

  async write(writer: Client, name: string, registers = true, some = types): Promise<Written[]> {
    const order = { item: `Tee für ${writer}`, count: 3, address: { city: name } }
    const records = some.map((type) => ({ writer, type, topic: `${name}.${type}`, order }))
    const results = await this.ask(writer, records, registers)
    return records.map((record, i) => ({ ...record, bytes: String(results[i]) }))
  }

  async readAll(written: readonly Written[]): Promise<void> {
    for (const reader of names) {
      // With Protobuf, the client of kafkajs omits the index of the message, so it understands only itself.
      const records = written.filter(
        ({ type, writer }) => type !== 'PROTOBUF' || (writer === 'kafkajs') === (reader === 'kafkajs'),
      )
      assert.deepEqual(
        await this.ask(reader, records),
        records.map(({ order }) => order),
      )
    }
  }
}

test('serializers for Python and Node share schemas, while a node dies, and after a restore', async (t) => {
  const directory = temporaryDirectory(t)
  const clients = new Clients(directory)
  const written: Written[] = []
  let cluster = await startCluster(t, join(directory, 'first'))
  assert.ok(cluster.stdout.includes(`Schemas:   ${allUrls.join()}`), cluster.stdout)

  await t.test(
    'serializers that may not register find the .proto files that a pipeline has registered',
    async () => {
      const register = (subject: string, name: string, references: readonly object[]) =>
        call(`subjects/${encodeURIComponent(subject)}/versions`, {
          schemaType: 'PROTOBUF',
          references,
          schema: readFileSync(join(folder, name), 'utf8'),
        })
      const name = 'shop/address.proto'
      await register(name, name, [])
      const { id } = await register('pipeline.PROTOBUF-value', 'shop/order.proto', [
        { name, subject: name, version: 1 },
      ])
      for (const client of ['python', 'confluent'] as const)
        written.push(...(await clients.write(client, 'pipeline', false, ['PROTOBUF'])))
      assert.deepEqual(written.map(idOf), [id, id])
    },
  )

  await t.test('each client reads what the others write', async () => {
    for (const client of names) written.push(...(await clients.write(client, client)))
    await clients.readAll(written)
    assert.equal(new Set(written.filter(({ type }) => type === 'AVRO').map(idOf)).size, 1)
  })

  await t.test('registrations on all nodes get distinct ids while the leader is killed', async () => {
    const leader = await eventually('a leader', async () => {
      for (const [i, port] of [2379, 22379, 32379].entries())
        if (/^etcd_server_is_leader 1/m.test(await (await fetch(`http://127.0.0.1:${port}/metrics`)).text()))
          return i
      return undefined
    })
    const [, pid] = new RegExp(`n${leader + 1} serves .*pid (\\d+)`).exec(cluster.stdout) ?? []
    const ids = new Map<number, string>()
    const writer = async (url: string, lane: number): Promise<void> => {
      for (let i = 0; i < 20; i++) {
        const schema = `{"name":"F${lane}_${i}","type":"fixed","size":1}`
        const { id } = await eventually('an id', () =>
          call(`subjects/s${lane}-${i}/versions`, { schema }, url),
        )
        assert.ok(!ids.has(id), `id ${id} was given twice`)
        if (ids.set(id, `F${lane}_${i}`).size === 30) process.kill(Number(pid), 'SIGKILL')
      }
    }
    await Promise.all([...allUrls, ...allUrls].map(writer))
    await cluster.printed(`n${leader + 1} is back`)
    for (const [id, name] of ids)
      assert.equal(
        JSON.parse((await call(`schemas/ids/${id}`, undefined, allUrls[leader])).schema).name,
        name,
      )
  })

  const [backup, topic] = [join(directory, 'backup'), 'orders']
  const large = JSON.stringify({ type: 'fixed', name: 'Large', size: 1, doc: 'é"'.repeat(200_000) })
  const { id: lastId } = await call('subjects/large/versions', { schema: large })
  const saved = await call('schemas?deleted=true')
  await createTopic(brokers, topic, 1)
  const values = written.map(({ bytes }) => ({ key: null, value: bytes, headers: [] }))
  await kafkajsClient(brokers).produce(topic, values, 'none')
  assert.match(await quorate('backup', 'save', backup), /, \d{3} schemas/)
  cluster.send('SIGTERM')
  await cluster.ended()

  await t.test('a restored cluster has all ids, and clients pass over a URL that fails', async (t2) => {
    const data = join(directory, 'second')
    await quorate('backup', 'restore', backup, '--cluster', `--data-dir=${data}`)
    const other = createServer((socket) => socket.destroy()).listen(ports[0], '127.0.0.1')
    t2.after(() => void other.close())
    const moved = ['http://127.0.0.1:28082', ...allUrls.slice(1)].join()
    cluster = await startCluster(t, data, `--listen-schema-registry-urls=${moved}`)
    assert.ok(cluster.stdout.includes(`Schemas:   ${moved}`), cluster.stdout)
    assert.deepEqual(await call('schemas?deleted=true'), saved)
    assert.equal((await call('subjects/next/versions', { schema: '"bytes"' })).id, lastId + 1)
    const records = await kafkajsClient(brokers).read(topic, written.length)
    // The clients of Confluent go on to the next URL.
    await clients.readAll(written.map((one, i) => ({ ...one, bytes: records[i]?.value ?? '' })))
  })

  await t.test(
    'clients log in, also at the client port, and need the permissions of their topics',
    async () => {
      for (const user of ['root', 'ann'])
        await call('v3/auth/user/add', { name: user, password: 'secret' }, 'http://127.0.0.1:2379')
      await quorate('acl', 'allow', 'ann', 'read', 'topic', '*')
      await quorate('auth', 'enable')
      clients.urls = ['http://127.0.0.1:2379/schema-registry']
      clients.login = 'ann:secret'
      await clients.readAll(written)
      for (const client of names)
        await assert.rejects(clients.write(client, 'more'), /lacks the permission write/)
      clients.login = 'ann:wrong'
      for (const client of names)
        await assert.rejects(clients.ask(client, written.slice(-1)), /password is wrong/)
    },
  )
})

async function startCluster(
  t: TestContext,
  directory: string,
  ...flags: readonly string[]
): Promise<Program> {
  const cluster = startProgram(['cluster', `--data-dir=${directory}`, ...flags])
  t.after(() => cluster.kill())
  await cluster.printed('Ctrl-C stops')
  return cluster
}

async function quorate(...args: readonly string[]): Promise<string> {
  const command = startProgram(args)
  assert.equal((await command.ended(commandMsMax)).code, 0, command.stderr)
  return command.stdout
}

async function call(path: string, body?: object, url = allUrls[2]): Promise<{ id: number; schema: string }> {
  const response = await fetch(`${url}/${path}`, body && { method: 'POST', body: JSON.stringify(body) })
  const text = await response.text()
  assert.equal(response.status, 200, text)
  return JSON.parse(text)
}

function idOf({ bytes }: Written): number {
  return Buffer.from(bytes, 'base64').readUInt32BE(1)
}
