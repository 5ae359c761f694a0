// The two clients for Node, from NODE_PATH. The arguments are the name of one and a task of acceptance.ts; the output is its result.
const { readFileSync } = require('node:fs')
const schemas = require('./schemas.json')

const [name, text] = process.argv.slice(2)
const task = JSON.parse(text)
const load = (library) => require(library)

function confluent() {
  const library = load('@confluentinc/schemaregistry')
  const protobuf = load('@bufbuild/protobuf')
  const client = new library.SchemaRegistryClient({
    baseURLs: task.urls,
    // Retries would only delay the change to the next URL.
    maxRetries: 0,
    ...(task.login && { basicAuthCredentials: { credentialsSource: 'USER_INFO', userInfo: task.login } }),
  })
  const files = protobuf.fromBinary(
    load('@bufbuild/protobuf/wkt').FileDescriptorSetSchema,
    Buffer.from(task.descriptors, 'base64'),
  )
  const Order = protobuf.createFileRegistry(files).getMessage('shop.Order')
  const titles = { AVRO: 'Avro', JSON: 'Json', PROTOBUF: 'Protobuf' }
  const open = (type, role, settings) =>
    new library[titles[type] + role](client, library.SerdeType.VALUE, settings)
  return {
    async write({ type, topic, order }) {
      if (type === 'PROTOBUF') {
        const serializer = open(type, 'Serializer', { autoRegisterSchemas: task.registers })
        serializer.registry.add(Order)
        return await serializer.serialize(topic, protobuf.fromJson(Order, order))
      }
      const { reference, address, order: schema } = schemas[type]
      if (task.registers) {
        await client.register(reference.subject, { schemaType: type, schema: JSON.stringify(address) })
        await client.register(`${topic}-value`, {
          schemaType: type,
          schema: JSON.stringify(schema),
          references: [reference],
        })
      }
      return await open(type, 'Serializer', { useLatestVersion: true }).serialize(topic, order)
    },
    async read({ type, topic }, bytes) {
      const { $typeName, ...value } = await open(type, 'Deserializer', {}).deserialize(topic, bytes)
      return $typeName === undefined
        ? value
        : { item: value.item, count: value.count, address: { city: value.address.city } }
    },
  }
}

function kafkajs() {
  const [username, password] = task.login?.split(':') ?? []
  const { SchemaRegistry } = load('@kafkajs/confluent-schema-registry')
  // It takes one URL.
  const registry = new SchemaRegistry({
    host: task.urls.at(-1),
    ...(username && { auth: { username, password } }),
  })
  const file = (path) => readFileSync(`${__dirname}/shop/${path}.proto`, 'utf8')
  return {
    async write({ type, topic, order }) {
      const given = schemas[type]
      const [address, schema] = ['address', 'order'].map((part) =>
        given ? JSON.stringify(given[part]) : file(part),
      )
      const reference = given?.reference ?? {
        name: 'shop/address.proto',
        subject: 'address.proto',
        version: 1,
      }
      await registry.register({ type, schema: address }, { subject: reference.subject })
      const { id } = await registry.register(
        { type, schema, references: [reference] },
        { subject: `${topic}-value` },
      )
      return await registry.encode(id, order)
    },
    read: (_, bytes) => registry.decode(bytes),
  }
}

async function main() {
  const client = name === 'kafkajs' ? kafkajs() : confluent()
  const results = []
  for (const record of task.records)
    results.push(
      record.bytes === undefined
        ? (await client.write(record)).toString('base64')
        : await client.read(record, Buffer.from(record.bytes, 'base64')),
    )
  console.log(JSON.stringify(results))
}

void main()
