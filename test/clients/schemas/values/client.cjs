// Confluent's serializers for Node, from NODE_PATH. Reads each record of the task, and writes its value again.
const task = JSON.parse(process.argv[2])
const load = (name) => require(name)
const library = load('@confluentinc/schemaregistry')
const protobuf = load('@bufbuild/protobuf')

async function main() {
  const client = new library.SchemaRegistryClient({ baseURLs: [task.url] })
  const set = protobuf.fromBinary(
    load('@bufbuild/protobuf/wkt').FileDescriptorSetSchema,
    Buffer.from(task.descriptors, 'base64'),
  )
  const written = {}
  for (const [name, title] of Object.entries({ avro: 'Avro', protobuf: 'Protobuf', json: 'Json' })) {
    const open = (role, settings) => new library[title + role](client, library.SerdeType.VALUE, settings)
    const value = await open('Deserializer', {}).deserialize(name, Buffer.from(task.records[name], 'base64'))
    const isOwn = name === 'protobuf'
    const serializer = open('Serializer', isOwn ? { autoRegisterSchemas: true } : { useLatestVersion: true })
    if (isOwn) serializer.registry.add(protobuf.createFileRegistry(set).getMessage(value.$typeName))
    written[name] = (await serializer.serialize(isOwn ? `node-${name}` : name, value)).toString('base64')
  }
  console.log(JSON.stringify(written))
}

void main()
